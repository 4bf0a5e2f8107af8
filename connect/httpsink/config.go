package httpsink

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// A Config names an endpoint, and says how to log in and what to send. Only URL is required.
//
// Its functions are called from many goroutines at once. Those for secrets are called for each
// request, so a rotated secret needs no restart.
type Config struct {
	// URL is the endpoint. Errors show only its scheme and host, so the rest may hold a secret.
	URL string
	// Method is POST, PUT or PATCH. The default is POST.
	Method string
	// Header is sent with each request. The default Content-Type follows from Batch and the format.
	Header http.Header

	// Token returns a bearer token.
	Token func() ([]byte, error)
	// User and Password are for basic authentication.
	User     string
	Password func() ([]byte, error)
	// SecretHeaders return the values of further headers, such as X-API-Key.
	SecretHeaders map[string]func() ([]byte, error)
	// Plaintext declares that values and secrets may cross the network unencrypted. Without it, a
	// URL beyond loopback must begin with https.
	Plaintext bool
	// TLS has certificates other than the system's, or a client's.
	TLS *tls.Config
	// Client replaces the sink's own, as for OAuth or signatures. Its CheckRedirect is not used.
	Client *http.Client

	// Batch is how a request holds many values. The default is one value in each request.
	Batch Batch
	// Body makes batches of another form, in place of Batch. It appends the body of a request to dst.
	// It may be called more than once for a value, and must not keep or change the values.
	// The body must depend on each Value.ID, unless KeyField or AtLeastOnce is set.
	Body func(dst []byte, values []Value) []byte
	// Gzip compresses each body, and sets Content-Encoding. MaxBytes counts the bytes before that.
	Gzip bool
	// MaxValues and MaxBytes bound a batch. The defaults are 1,000 and 1 MiB. A larger value goes alone.
	MaxValues, MaxBytes int
	// Interval is the least time between two rounds of batches that are not full, at most a minute.
	// At most 1 MiB waits from each upstream task, so larger batches also need askback.WithWindow.
	// It does not hold for a backlog, in a drain, or while a task repeats earlier work.
	Interval time.Duration

	// KeyHeader has the idempotency key of a request with one value. The default is Idempotency-Key,
	// with the key in double quotes. A header that is named here, also that one, has the bare key.
	KeyHeader string
	// KeyField is added to each value, which must be a JSON object, and has its idempotency key.
	KeyField string
	// Distinct, such as "shop-orders", names the sink's values among all that the receiver gets. It declares that no two
	// of them have equal records, as when each has an event's id, and that a value's record is the same each time. A key
	// then follows from this name and the record, so a value keeps it in any start: from a savepoint, a copied log, or afresh.
	// A task fails if it finds two equal records among its last 16,384 or so.
	Distinct string
	// AtLeastOnce sends no keys. A Batch needs this or KeyField.
	AtLeastOnce bool
	// RiskDuplicates sends keys, and accepts that a value which is sent again gets a new one: after a start from a
	// savepoint, or if a replay gives it another record. Without it the job fails there.
	RiskDuplicates bool

	// InFlight bounds the concurrent requests of each task, up to 1,024. The default is 16 for a sink
	// with a Key, and else 1. Without a Key, more than 1 gives up all order.
	InFlight int
	// Timeout bounds one request, which is then repeated. The default is 30 s.
	Timeout time.Duration
	// MaxRejected is how many values in a row a task may give up as rejected. A further rejection is
	// taken for an outage, until the endpoint accepts a request. With -1 there is no limit, and the sink
	// warns after 32. That is the default for a sink with dead letters; for any other it is 32.
	MaxRejected int
	// Interpret returns the status that an answer stands for, if the endpoint has rules of its own.
	// From 200 to 299 is accepted, except 207. The statuses 400, 413 (without Retry-After) and 422
	// are rejected. Any other is an outage. Without Interpret and Outcomes, the job fails if an accepted
	// request is answered with a JSON object that has "errors":true or "ok":false.
	Interpret func(status int, body []byte) int
	// Outcomes reads an answer that judges each of the request's n values, and returns n outcomes in
	// their order. It gets the status from Interpret, if that is set. A status outside 200 to 299 holds
	// for the whole request, unless an outcome is a failure. Any other number of outcomes is an outage.
	//
	// The server may take a value and not an earlier one. So a batch then has at most one value of each Key.
	Outcomes func(status int, body []byte, n int) []Outcome
}

// A Value is one of those that Config.Body puts into a request.
type Value struct {
	// Record is the value in the sink's format, without a line feed at its end.
	Record []byte
	// ID is its idempotency key, as the text of a UUID. It is empty with AtLeastOnce.
	ID []byte
}

// An Outcome is what a server has made of one value.
type Outcome struct {
	// Status counts like that of a whole answer. With 200 to 299, except 207, the value is accepted.
	// With 400, 413 or 422 it is rejected. With any other, also 0, it is tried again.
	Status int
	// Reason is the server's explanation, for a dead letter or the report of an outage.
	Reason string
}

// A Batch is a way to put many values into one request.
type Batch int

const (
	// Lines sends records as a file of the format holds them, such as JSON lines, or CSV with its header.
	Lines Batch = iota + 1
	// Array sends a JSON array.
	Array
)

// check refuses settings that cannot work, and fills in the defaults. No error shows the URL.
func (c *Config) check(keyed bool) (*url.URL, error) {
	u, err := url.Parse(c.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return nil, errors.New("httpsink: Config.URL is no address of the form https://host/path: correct it, and escape the special characters of a password")
	}
	logins := 0
	for _, has := range []bool{c.Token != nil, c.Password != nil, u.User != nil} {
		if has {
			logins++
		}
	}
	switch c.Method = cmp.Or(c.Method, http.MethodPost); {
	case u.Scheme == "http" && !c.Plaintext && !loopback(u.Hostname()):
		err = fmt.Errorf("values and secrets would go to %s unencrypted: begin Config.URL with https, or set Config.Plaintext", u.Hostname())
	case c.TLS != nil && (u.Scheme == "http" || c.Client != nil):
		err = errors.New("Config.TLS would not be used: begin Config.URL with https, and leave out Config.Client or give it the settings")
	case c.Method != http.MethodPost && c.Method != http.MethodPut && c.Method != http.MethodPatch:
		err = fmt.Errorf("Config.Method is %q: choose POST, PUT or PATCH", c.Method)
	case logins > 1:
		err = errors.New("there is more than one login: choose Config.Token, Config.Password, or a user in Config.URL")
	case (c.User == "") != (c.Password == nil):
		err = errors.New("Config.User and Config.Password are needed together")
	case c.Batch < 0 || c.Batch > Array:
		err = fmt.Errorf("Config.Batch is %d: choose Lines or Array, or leave it out", c.Batch)
	case c.Batch != 0 && c.Body != nil:
		err = errors.New("Config.Batch and Config.Body both make the body: leave one out")
	case !c.batches() && (c.MaxValues != 0 || c.MaxBytes != 0 || c.Interval != 0):
		err = errors.New("MaxValues, MaxBytes and Interval are for batches: " +
			"set Config.Batch or Config.Body, or leave them out")
	case c.AtLeastOnce && c.KeyField+c.KeyHeader+c.Distinct != "":
		err = errors.New("Config.AtLeastOnce sends no keys: leave it out, or KeyField, KeyHeader and Distinct")
	case c.Body != nil && c.KeyHeader != "":
		err = errors.New("a restored task cuts other batches, so no header can name one: " +
			"leave out Config.KeyHeader, and have Config.Body send each Value.ID")
	case c.Batch != 0 && (c.KeyHeader != "" || c.KeyField == "" && !c.AtLeastOnce):
		err = errors.New("a restored task cuts other batches, so no header can name one: set Config.KeyField, or Config.AtLeastOnce, and no KeyHeader")
	case c.InFlight < 0 || c.InFlight > 1024:
		err = fmt.Errorf("Config.InFlight is %d: choose 1 to 1,024", c.InFlight)
	case c.MaxValues < 0 || c.MaxValues > 1<<20 || c.MaxBytes < 0 || c.MaxBytes > 1<<30:
		err = fmt.Errorf("MaxValues is %d and MaxBytes %d: choose up to 1,048,576 values and 1 GiB", c.MaxValues, c.MaxBytes)
	case c.Timeout < 0 || c.Interval < 0 || c.Interval > time.Minute:
		err = fmt.Errorf("Config.Timeout is %v and Interval %v: neither may be negative, and Interval is at most a minute", c.Timeout, c.Interval)
	default:
		err = c.checkHeaders()
	}
	if err != nil {
		return nil, fmt.Errorf("httpsink: %w", err)
	}
	if keyed {
		c.InFlight = cmp.Or(c.InFlight, 16)
	}
	if !c.batches() {
		c.MaxValues = 1
	}
	c.InFlight, c.Timeout = cmp.Or(c.InFlight, 1), cmp.Or(c.Timeout, 30*time.Second)
	c.MaxValues, c.MaxBytes = cmp.Or(c.MaxValues, 1000), cmp.Or(c.MaxBytes, 1<<20)
	return u, nil
}

func (c *Config) batches() bool { return c.Batch != 0 || c.Body != nil }

// checkHeaders also refuses a fixed idempotency key, with which a receiver would drop all requests but one.
func (c *Config) checkHeaders() error {
	var names []string
	for name := range c.Header {
		names = append(names, name)
	}
	for name, read := range c.SecretHeaders {
		if names = append(names, name); read == nil {
			return fmt.Errorf("Config.SecretHeaders has no function for %q: give one", name)
		}
	}
	for _, name := range names {
		if strings.EqualFold(name, cmp.Or(c.KeyHeader, "Idempotency-Key")) {
			return fmt.Errorf("the header %s would be the same for all values: leave it to the sink", name)
		}
	}
	for _, name := range append(names, cmp.Or(c.KeyHeader, "-")) {
		if name == "" || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r) }) {
			return errors.New("a name in Config.Header, SecretHeaders or KeyHeader is not that of a header: give it without colon, blank or value")
		}
	}
	return nil
}

func loopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && ip.Unmap().IsLoopback()
}
