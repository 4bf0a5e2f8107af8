package httpsink

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/withhold"
)

const (
	maxQuoted     = 300      // characters of an answer in an error
	maxSearched   = 64 << 10 // bytes of it in which secrets are hidden before that
	maxRetryAfter = time.Hour
)

// A verdict is what follows from a status.
type verdict uint8

const (
	again verdict = iota
	accepted
	rejected
)

// verdictOf lists the statuses that a value can cause. No other one may cost a value.
func verdictOf(status int) verdict {
	switch {
	case status/100 == 2 && status != http.StatusMultiStatus:
		return accepted
	case status == http.StatusBadRequest, status == http.StatusRequestEntityTooLarge,
		status == http.StatusUnprocessableEntity:
		return rejected
	}
	return again
}

// An answer is the result of one request.
type answer struct {
	status     int       // 0: there was none
	each       []Outcome // of the values; nil: they share the verdict
	verdict    verdict
	err        error  // nil if the values are accepted, or each has its outcome
	said       string // the beginning of the body. It may have secrets, and quote values
	retryAfter time.Duration
	fatal      error // ends the job

	who   string
	hider func() *strings.Replacer
}

// read fills in an answer from the server's.
func (e *endpoint) read(a *answer, response *http.Response, text []byte, values []Value) {
	a.status, a.retryAfter = response.StatusCode, retryAfter(response.Header)
	if e.Interpret != nil {
		a.status = e.Interpret(a.status, text)
	}
	disguised := a.status/100 == 2 && e.disguisesFailure(response, text)
	if disguised {
		a.status = http.StatusInternalServerError
	}
	if a.status == http.StatusInternalServerError && blamesRow(response.Header, text) {
		a.status = http.StatusBadRequest
	}
	a.verdict = verdictOf(a.status)
	if a.status == http.StatusRequestEntityTooLarge && response.Header.Get("Retry-After") != "" {
		a.verdict = again // it is temporary (RFC 9110, 15.5.14)
	}
	advice := a.advice()
	if e.Outcomes != nil {
		each := e.Outcomes(a.status, text, len(values))
		failed := func(o Outcome) bool { return verdictOf(o.Status) != accepted }
		switch {
		case a.status/100 != 2 && !slices.ContainsFunc(each, failed):
			// The status holds. A function that looks for failed values finds none in the error page of a proxy.
		case len(each) == len(values):
			a.each = each
			return
		default:
			a.verdict = again
			advice = fmt.Sprintf(": Config.Outcomes has returned %d outcomes for %d values: "+
				"check it against this answer", len(each), len(values))
		}
	}
	if a.verdict == accepted {
		a.fatal = e.unreadFailure(text, values)
		return
	}
	a.said = string(bytes.TrimSpace(text[:min(len(text), maxSearched)]))
	target := ""
	if to, err := response.Location(); err == nil && response.StatusCode/100 == 3 {
		// Its query may hold a token of the server's.
		target = fmt.Sprintf(" to %.*q", maxQuoted, to.Scheme+"://"+to.Host+a.hider().Replace(to.Path))
	}
	status := strings.TrimSpace(statusText(response.StatusCode))
	if disguised {
		status += ", but the answer reports a failure"
	}
	a.err = failure.Declare(fmt.Errorf("%s: %s%s%s", a.who, status, target, advice), status, advice)
}

// lokiBlocked is the status with which Loki discards the entries of a tenant that is blocked.
const lokiBlocked = 260

// disguisesFailure recognizes the failures that well-known servers send as a success. ClickHouse does so when it fails
// after it has chosen the status, as when the request's body stalls.
func (e *endpoint) disguisesFailure(response *http.Response, text []byte) bool {
	h := response.Header
	switch response.StatusCode {
	case http.StatusOK:
		return h.Get("X-Clickhouse-Exception-Code") != "" ||
			h.Get("X-Clickhouse-Server-Display-Name") != "" && bytes.Contains(text, []byte("DB::Exception"))
	case lokiBlocked:
		return strings.HasSuffix(e.url.Path, "/loki/api/v1/push")
	}
	return false
}

func statusText(status int) string { return fmt.Sprint(status, " ", http.StatusText(status)) }

// failureFields are how Elasticsearch, GraphQL and Slack report a failure.
var failureFields = []struct {
	name, value string // how the value begins, without white space
	anywhere    *regexp.Regexp
}{
	{"errors", "true", regexp.MustCompile(`"errors"\s*:\s*true`)},
	{"errors", "[{", regexp.MustCompile(`"errors"\s*:\s*\[\s*\{`)},
	{"ok", "false", regexp.MustCompile(`"ok"\s*:\s*false`)},
}

// unreadFailure returns an error if the answer to an accepted request reports a failure, and no function reads it.
// A field that a record has too may be an echo.
func (e *endpoint) unreadFailure(text []byte, values []Value) error {
	if e.Interpret != nil || !e.refusesRisks {
		return nil
	}
	for _, f := range failureFields {
		echoes := func(v Value) bool { return f.anywhere.Match(v.Record) }
		if f.anywhere.Match(text) && hasField(text, f.name, f.value) && !slices.ContainsFunc(values, echoes) {
			return misuse(`%s: the status accepts the request, but the answer has "%s":%s, so values may be lost: `+
				"read the answer with Config.Interpret or Config.Outcomes", e.who, f.name, f.value)
		}
	}
	return nil
}

// hasField reports whether a JSON object, which may be cut off, has a top-level field whose value begins so.
func hasField(text []byte, name, value string) bool {
	d := json.NewDecoder(bytes.NewReader(text))
	if open, _ := d.Token(); open != json.Delim('{') {
		return false
	}
	for d.More() {
		var has json.RawMessage
		key, err := d.Token()
		if err != nil || d.Decode(&has) != nil {
			return false
		}
		if key == name && strings.HasPrefix(strings.Join(strings.Fields(string(has)), ""), value) {
			return true
		}
	}
	return false
}

// verdictOn returns that on the request's value i.
func (a *answer) verdictOn(i int) verdict {
	if a.each == nil {
		return a.verdict
	}
	return verdictOf(a.each[i].Status)
}

// first returns the first value with a verdict; -1 if there is none.
func (a *answer) first(v verdict) int {
	for i := range max(1, len(a.each)) {
		if a.verdictOn(i) == v {
			return i
		}
	}
	return -1
}

// why returns the error of a value that is not accepted, and what the server has said of it.
func (a *answer) why(i int) (said string, err error) {
	if a.each == nil {
		return a.said, a.err
	}
	status := strings.TrimSpace(statusText(a.each[i].Status)) + " for a value"
	return a.each[i].Reason, failure.Declare(fmt.Errorf("%s: %s", a.who, status), a.who, status)
}

// quote returns the beginning of a text of the server's, without secrets.
func (a *answer) quote(text string) string {
	return fmt.Sprintf("%.*q", maxQuoted, a.hider().Replace(text[:min(len(text), maxSearched)]))
}

// rejection is the error of a value that is rejected.
func (a *answer) rejection(i int) error {
	said, err := a.why(i)
	return fmt.Errorf("%w: %s", err, a.quote(said))
}

// outage is the error of a value that is sent again. It names no tuple, since none can be skipped.
// What the server says is private, so it follows the mark that a nimbus of any release knows.
func (a *answer) outage(i int, remedy string) error {
	said, err := a.why(i)
	if remedy != "" {
		err = fmt.Errorf("%w. %s", err, remedy)
	}
	if said == "" {
		return err
	}
	return fmt.Errorf("%w. The server %s data for now, and says %s", err, withhold.AtTuple, a.quote(said))
}

func (a *answer) advice() string {
	switch s := a.status; {
	case a.verdict != again:
	case a.retryAfter > 0:
		return fmt.Sprintf(": it asks to wait for %v", a.retryAfter.Round(time.Second))
	case s/100 == 3:
		return ": only a 307 or 308 that adds or removes a trailing slash is followed: " +
			"check the login, or give Config.URL the final address"
	case s == http.StatusUnauthorized, s == http.StatusForbidden, s == http.StatusProxyAuthRequired:
		return ": check the login"
	case s == http.StatusNotFound, s == http.StatusMethodNotAllowed, s == http.StatusGone:
		return ": check Config.URL and Config.Method"
	case s == http.StatusUnsupportedMediaType:
		return ": set the Content-Type in Config.Header"
	case s == http.StatusConflict:
		return ": this is taken for a request with the same key that is in progress; " +
			"if it means something else, set Config.Interpret"
	case s == http.StatusMultiStatus:
		return ": it may have taken only some of the values: read its answer with Config.Outcomes"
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
