package httpsink

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/msgid"
)

const (
	maxAnswer     = 1 << 20 // bytes of a body that are read
	maxQuoted     = 300     // characters of it in an error
	maxRetryAfter = time.Hour
	maxRedirects  = 5
)

// An endpoint is one task's access to the server. Its lanes share it.
type endpoint struct {
	*Config
	url    *url.URL
	header http.Header
	body   *body
	client http.Client
	waits  func(outage error)
	lanes  [][]*value

	limit atomic.Int64 // bytes of a batch
	wary  atomic.Bool

	mu         sync.Mutex
	notBefore  time.Time // by Retry-After
	pausedBy   error     // that answer
	failing    int       // lanes
	rejectedAt int       // the place of the round's first rejected value; beyond all if there is none
}

func newEndpoint(c *Config, u *url.URL, b *body, waits func(error)) *endpoint {
	e := &endpoint{Config: c, url: u, body: b, waits: waits, lanes: make([][]*value, c.InFlight)}
	e.limit.Store(int64(c.MaxBytes))
	e.header = http.Header{"Content-Type": {b.contentType}, "User-Agent": {"askback"}}
	for name, values := range c.Header {
		e.header[http.CanonicalHeaderKey(name)] = values
	}
	if c.Client != nil {
		e.client = *c.Client
	} else {
		e.client.Transport = &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: c.Timeout}).DialContext,
			TLSClientConfig: c.TLS.Clone(), TLSHandshakeTimeout: c.Timeout, MaxIdleConnsPerHost: c.InFlight, IdleConnTimeout: 90 * time.Second,
			ForceAttemptHTTP2: true, HTTP2: &http.HTTP2Config{SendPingTimeout: 30 * time.Second},
		}
	}
	// Other redirects would drop the body, take it and the secrets to another server, or end at a login page that answers 200.
	e.client.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		if status := next.Response.StatusCode; status < http.StatusTemporaryRedirect || len(via) > maxRedirects ||
			next.URL.Scheme != u.Scheme || next.URL.Host != u.Host || next.URL.RawQuery != u.RawQuery ||
			strings.TrimSuffix(next.URL.EscapedPath(), "/") != strings.TrimSuffix(u.EscapedPath(), "/") {
			return http.ErrUseLastResponse
		}
		return nil
	}
	return e
}

// An answer is the outcome of one request.
type answer struct {
	status     int    // 0: there was none
	err        error  // unless it is accepted
	said       string // the body, without secrets. It may quote values
	later      bool   // it has a Retry-After
	retryAfter time.Duration
}

func (a answer) accepted() bool { return a.status/100 == 2 && a.status != http.StatusMultiStatus }

// rejected lists the statuses that a value can cause. No other one may cost a value.
// A 413 with Retry-After is temporary (RFC 9110, 15.5.14).
func (a answer) rejected() bool {
	return a.status == http.StatusBadRequest || a.status == http.StatusRequestEntityTooLarge && !a.later || a.status == http.StatusUnprocessableEntity
}

// rejection is the error of a value that is rejected.
func (a answer) rejection() error { return fmt.Errorf("%w: %.*q", a.err, maxQuoted, a.said) }

// outage is the error of a request that is repeated. What the server says is private.
func (a answer) outage(first msgid.ID) error {
	if a.said == "" {
		return a.err
	}
	return fmt.Errorf("%w. The server %s %v and says %.*q", a.err, withhold.AtTuple, first, maxQuoted, a.said)
}

// request makes one attempt. Its error is only text, so that nobody can unwrap a secret.
func (e *endpoint) request(ctx context.Context, body []byte, key [16]byte) (a answer) {
	ctx, cancel := context.WithTimeout(ctx, e.Timeout)
	defer cancel()
	response, text, secrets, err := e.exchange(ctx, body, key)
	if err == nil {
		if a.status = response.StatusCode; e.Interpret != nil {
			a.status = e.Interpret(a.status, text)
		}
		if a.accepted() {
			return a
		}
	}
	who := fmt.Sprintf("httpsink: %s %s://%s", e.Method, e.url.Scheme, e.url.Host)
	if withURL, is := errors.AsType[*url.Error](err); is {
		err = withURL.Err
	}
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		a.err = failure.Unknown.Errorf("%s: no answer within %v (Config.Timeout)", who, e.Timeout)
	case err != nil:
		a.err = fmt.Errorf("%s: %.*q", who, maxQuoted, e.hide(err.Error(), secrets))
	default:
		a.said, a.later, a.retryAfter = e.hide(string(bytes.TrimSpace(text)), secrets), response.Header.Get("Retry-After") != "", retryAfter(response.Header)
		target := ""
		if to, err := response.Location(); err == nil && response.StatusCode/100 == 3 { // its query may hold a token of the server's
			target = fmt.Sprintf(" to %.*q", maxQuoted, to.Scheme+"://"+to.Host+e.hide(to.Path, secrets))
		}
		a.err = fmt.Errorf("%s: %d %s%s%s", who, response.StatusCode, http.StatusText(response.StatusCode), target, a.advice())
		status := fmt.Sprint(response.StatusCode, " ", http.StatusText(response.StatusCode))
		a.err = failure.Declare(a.err, status, a.advice())
	}
	a.err = failure.Declare(a.err, who)
	return a
}

// exchange sends a request, and reads the answer. It also returns the secrets that it has used.
func (e *endpoint) exchange(ctx context.Context, body []byte, key [16]byte) (_ *http.Response, text []byte, secrets []string, err error) {
	request, err := http.NewRequestWithContext(ctx, e.Method, e.URL, bytes.NewReader(body))
	if err != nil {
		return nil, nil, nil, err
	}
	request.Header, request.Host = e.header.Clone(), cmp.Or(e.header.Get("Host"), request.Host)
	if e.KeyHeader != "" {
		request.Header.Set(e.KeyHeader, string(appendUUID(nil, key)))
	} else if e.Batch == 0 && !e.AtLeastOnce { // the IETF's draft has it as a String of RFC 8941
		request.Header.Set("Idempotency-Key", `"`+string(appendUUID(nil, key))+`"`)
	}
	if secrets, err = e.login(request); err != nil {
		return nil, nil, secrets, err
	}
	response, err := e.client.Do(request)
	if err != nil {
		return nil, nil, secrets, err
	}
	defer response.Body.Close()
	if text, err = io.ReadAll(io.LimitReader(response.Body, maxAnswer)); e.Interpret == nil {
		err = nil // the status says it all
	}
	return response, text, secrets, err
}

func (e *endpoint) login(r *http.Request) (secrets []string, err error) {
	read := func(what string, f func() ([]byte, error)) string {
		text, failed := f()
		if failed == nil && len(text) == 0 {
			failed = errors.New("it is empty")
		}
		if secrets = append(secrets, string(text)); failed != nil {
			err = fmt.Errorf("read %s: %w", what, failed)
		}
		return string(text)
	}
	basic := func(user, password string) {
		encoded := base64.StdEncoding.EncodeToString([]byte(user + ":" + password))
		secrets = append(secrets, encoded)
		r.Header.Set("Authorization", "Basic "+encoded)
	}
	switch {
	case e.Token != nil:
		r.Header.Set("Authorization", "Bearer "+read("Config.Token", e.Token))
	case e.Password != nil:
		basic(e.User, read("Config.Password", e.Password))
	case e.url.User != nil:
		password, _ := e.url.User.Password()
		basic(e.url.User.Username(), password)
		secrets = append(secrets, cmp.Or(password, e.url.User.Username()))
	}
	for name, f := range e.SecretHeaders {
		r.Header.Set(name, read("the secret of header "+name, f))
	}
	return secrets, err
}

// hide removes from a text what a server may have echoed of the secrets, the URL and the headers.
func (e *endpoint) hide(text string, secrets []string) string {
	secrets = append(secrets, strings.Split(e.url.RawQuery, "&")...)
	words := append(strings.Split(e.url.Path, "/"), e.url.User.Username())
	for _, values := range e.url.Query() {
		words = append(words, values...)
	}
	for name, values := range e.Header {
		if !strings.EqualFold(name, "Content-Type") {
			words = append(words, strings.Fields(strings.Join(values, " "))...)
		}
	}
	for _, secret := range secrets { // such as one with "Token " before it
		words = append(words, strings.Fields(secret)...)
	}
	secrets = append(secrets, slices.DeleteFunc(words, func(w string) bool { return len(w) < 8 })...) // shorter ones would garble the text
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, s := range secrets {
		if s != "" {
			pairs = append(pairs, s, "…", url.QueryEscape(s), "…", url.PathEscape(s), "…", strings.ReplaceAll(s, "/", `\/`), "…")
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func (a answer) advice() string {
	switch s := a.status; {
	case a.rejected():
	case a.retryAfter > 0:
		return fmt.Sprintf(": it asks to wait for %v", a.retryAfter.Round(time.Second))
	case s/100 == 3:
		return ": only a 307 or 308 that adds or removes a trailing slash is followed: check the login, or give Config.URL the final address"
	case s == http.StatusUnauthorized, s == http.StatusForbidden, s == http.StatusProxyAuthRequired:
		return ": check the login"
	case s == http.StatusNotFound, s == http.StatusMethodNotAllowed, s == http.StatusGone:
		return ": check Config.URL and Config.Method"
	case s == http.StatusUnsupportedMediaType:
		return ": set the Content-Type in Config.Header"
	case s == http.StatusConflict:
		return ": this is taken for a request with the same key that is in progress; if it means something else, set Config.Interpret"
	case s == http.StatusMultiStatus:
		return ": it may have taken only some of the values: read its answer with Config.Interpret"
	}
	return ""
}

// retryAfter takes a date by the server's clock, if that tells its time.
func retryAfter(h http.Header) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return min(at.Sub(now), maxRetryAfter)
}
