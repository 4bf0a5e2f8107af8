package httpsink

import (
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
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/failure"
)

const (
	// An answer that a function reads may have maxAnswer bytes, and answerPerValue for each of MaxValues.
	maxAnswer      = 64 << 20
	answerPerValue = 1 << 10
	maxIgnored     = 1 << 20 // bytes that are read of any other, so that its connection can be used again
	maxRedirects   = 5
)

// An endpoint is one task's access to the server. Its lanes share it.
type endpoint struct {
	*Config
	url    *url.URL
	who    string // begins each error
	header http.Header
	body   *body
	client http.Client
	waits  func(outage error)
	lanes  []lane

	refusesRisks bool // that of the task's rules
	inserts      inserts

	limit atomic.Int64 // bytes of a batch
	wary  atomic.Bool

	probe      sync.Once // see checkKeysAreUsed
	unusedKeys error

	mu         sync.Mutex
	notBefore  time.Time // by Retry-After
	pausedBy   error     // that answer
	failing    int       // lanes
	rejectedAt int       // the place of the round's first rejected value; beyond all if there is none
}

func newEndpoint(c *Config, u *url.URL, b *body, waits func(error), refusesRisks bool) *endpoint {
	e := &endpoint{Config: c, url: u, body: b, waits: waits, refusesRisks: refusesRisks}
	e.lanes = make([]lane, c.InFlight)
	e.inserts.urls = insertURLs(c, u)
	e.who = fmt.Sprintf("httpsink: %s %s://%s", c.Method, u.Scheme, u.Host)
	for i := range e.lanes {
		e.lanes[i] = lane{endpoint: e, most: c.MaxValues}
	}
	e.limit.Store(int64(c.MaxBytes))
	e.header = http.Header{"Content-Type": {b.contentType}, "User-Agent": {"askback"}}
	if c.Gzip {
		e.header.Set("Content-Encoding", "gzip")
	}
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
			next.URL.Scheme != u.Scheme || next.URL.Host != u.Host || next.URL.RawQuery != via[0].URL.RawQuery ||
			strings.TrimSuffix(next.URL.EscapedPath(), "/") != strings.TrimSuffix(u.EscapedPath(), "/") {
			return http.ErrUseLastResponse
		}
		return nil
	}
	return e
}

// request makes one attempt. Its error is only text, so that nobody can unwrap a secret.
func (e *endpoint) request(ctx context.Context, body *payload, values []Value) answer {
	ctx, cancel := context.WithTimeout(ctx, e.Timeout)
	defer cancel()
	address := e.inserts.url()
	response, text, secrets, err := e.exchange(ctx, address, body, values[0].ID)
	if err == nil && e.inserts.fallsBack(address, response.Header, text) {
		response, text, secrets, err = e.exchange(ctx, e.inserts.url(), body, values[0].ID)
	}
	a := answer{who: e.who, hider: sync.OnceValue(func() *strings.Replacer { return e.hider(secrets) })}
	if withURL, is := errors.AsType[*url.Error](err); is {
		err = withURL.Err
	}
	switch {
	case err == nil:
		e.read(&a, response, text, values)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		a.err = failure.Unknown.Errorf("%s: no answer within %v (Config.Timeout)", e.who, e.Timeout)
	case errors.Is(err, errTooLong):
		a.err = failure.Declare(fmt.Errorf("%s: %w", e.who, err), err.Error())
	default:
		a.err = fmt.Errorf("%s: %s", e.who, a.quote(err.Error()))
	}
	if a.err != nil {
		a.err = failure.Declare(a.err, e.who)
	}
	return a
}

// exchange sends a request, and reads the answer. It also returns the secrets that it has used.
func (e *endpoint) exchange(ctx context.Context, address string, body *payload, id []byte) (
	*http.Response, []byte, []string, error) {
	request, err := http.NewRequestWithContext(ctx, e.Method, address, nil)
	if err != nil {
		return nil, nil, nil, err
	}
	request.Header, request.Host = e.header.Clone(), cmp.Or(e.header.Get("Host"), request.Host)
	if e.KeyHeader != "" {
		request.Header.Set(e.KeyHeader, string(id))
	} else if !e.batches() && !e.AtLeastOnce { // the IETF's draft has it as a String of RFC 8941
		request.Header.Set("Idempotency-Key", `"`+string(id)+`"`)
	}
	secrets, err := e.login(request)
	if err != nil {
		return nil, nil, secrets, err
	}
	body.attach(request)
	response, err := e.client.Do(request)
	if err != nil {
		return nil, nil, secrets, err
	}
	defer response.Body.Close()
	text, err := e.receive(response.Body)
	return response, text, secrets, err
}

// errTooLong keeps a server from filling the memory. The sink never judges by a part of an answer.
var errTooLong = errors.New("the answer is too long to be read whole: " +
	"lower Config.MaxValues, or have the server answer with less")

// receive returns the whole body of an answer if a function is to read it, and else its beginning.
func (e *endpoint) receive(body io.Reader) ([]byte, error) {
	if e.Interpret == nil && e.Outcomes == nil {
		text, _ := io.ReadAll(io.LimitReader(body, maxIgnored)) // the status says it all
		return text, nil
	}
	most := maxAnswer + answerPerValue*e.MaxValues
	text, err := io.ReadAll(io.LimitReader(body, int64(most)+1))
	if len(text) > most {
		return nil, errTooLong
	}
	return text, err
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

// hider removes from a text what a server may have echoed of the secrets, the URL and the headers.
func (e *endpoint) hider(secrets []string) *strings.Replacer {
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
	return strings.NewReplacer(pairs...)
}
