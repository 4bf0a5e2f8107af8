package journal

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/status/refusals"
)

// A webhook counts and logs each request that it refuses: the sender may neither try again nor tell anybody.

// The first refusals of each reason are all logged, and then one in each period.
const (
	logFirst = 10
	logEvery = 10 * time.Second
)

// refused notes a request that gets a status for an error.
func (r *receiver) refused(req *http.Request, status int, err error) {
	f := refusals.Refusal{Reason: refusals.Unavailable, Text: err.Error()}
	shown := delivers(req) || r.server.Token != "" && strings.HasPrefix(strings.ToLower(req.Header.Get("Authorization")), "bearer")
	switch status {
	case http.StatusUnauthorized:
		if f.Reason = refusals.Anonymous; shown {
			f.Reason = refusals.Unauthorized
		}
		if !errors.Is(err, errToken) && !r.signs { // a user's text may quote a secret
			f.Text = "the function of Authenticate rejects its signature or credentials"
		}
	case http.StatusForbidden, http.StatusMethodNotAllowed:
		f.Reason = refusals.Stray
	case http.StatusBadRequest, http.StatusUnsupportedMediaType:
		f.Reason = refusals.Malformed
	case http.StatusRequestHeaderFieldsTooLarge:
		f.Reason = refusals.TooLarge
	case http.StatusRequestEntityTooLarge:
		if f.Reason = refusals.TooLarge; !errors.Is(err, errTooLarge) {
			f.Text = fmt.Sprintf("its body has more than %d bytes, which follows from %s", r.opened.opt.MaxBody, r.opened.boundBy)
		}
	}
	if !shown && f.Reason != refusals.TooLarge && f.Reason != refusals.Unavailable {
		host, _, _ := net.SplitHostPort(req.RemoteAddr)
		f.Stranger = host + " " + req.URL.Path
	}
	r.count(f, req.RemoteAddr, fmt.Sprint("with status ", status))
}

// Write takes a line of the HTTP server's log, since no handler learns of a failed handshake.
func (r *receiver) Write(line []byte) (int, error) {
	rest, failed := strings.CutPrefix(strings.TrimSpace(string(line)), "http: TLS handshake error from ")
	from, why, _ := strings.Cut(rest, ": ")
	if failed && !strings.HasSuffix(why, "EOF") && !strings.HasPrefix(why, "read ") && !strings.HasPrefix(why, "write ") { // those are health checks by TCP
		f := refusals.Refusal{Reason: refusals.Handshake, Text: fmt.Sprintf("%.200s: check that the sender uses HTTPS and trusts the certificate", why)}
		// Scanners accept any certificate. OpenSSL rejects one by an alert that it does not encrypt.
		if !strings.HasPrefix(why, "remote error") && !strings.HasSuffix(why, "bad record MAC") {
			f.Stranger, _, _ = net.SplitHostPort(from)
		}
		r.count(f, from, "in the TLS handshake")
	}
	return len(line), nil
}

// unread notes a request that no handler has seen.
func (r *receiver) unread(c net.Conn) {
	f := refusals.Refusal{Reason: refusals.Stray, Text: "it is no valid HTTP request, or its headers are incomplete or have more than 128 KiB: check the sender's address and the proxy"}
	f.Stranger, _, _ = net.SplitHostPort(c.RemoteAddr().String())
	r.count(f, c.RemoteAddr().String(), "before its body")
}

func (r *receiver) count(f refusals.Refusal, from, how string) {
	now := time.Now()
	n := r.tally.Load().Refuse(now, f)
	if last, _ := r.logged.LoadOrStore(f.Reason, now); n <= logFirst || now.Sub(last.(time.Time)) >= logEvery && r.logged.CompareAndSwap(f.Reason, last, now) {
		r.notice(slog.LevelWarn, "a request from %s is refused %s (%d so far): %s", from, how, n, f.Text)
	}
}

// delivers reports whether a request has a header that senders of webhooks set, and scanners and probes do not.
func delivers(req *http.Request) bool {
	for name := range req.Header {
		if slices.Contains(deliveryIDs, name) || strings.Contains(name, "Signature") || strings.Contains(name, "Hmac") {
			return true
		}
	}
	return false
}
