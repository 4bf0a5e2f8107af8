package probe

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/profile"
)

// Profiles is the path below which profiles are answered, as Go's own package does, so that "go tool pprof" reads them:
// profile?seconds=10 is that of processor time, heap and goroutine are the others.
const Profiles = "/debug/pprof/"

// defaultProfile is the duration of a profile of processor time that names none.
const defaultProfile = 30 * time.Second

// FromHere reports whether a request came to an address of loopback, and names one. A page from elsewhere could have its own name
// resolved to 127.0.0.1, and read the answer; but its requests name its host.
func FromHere(r *http.Request) bool {
	at, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && at.IP.IsLoopback() && loopback(r.Host)
}

// loopback reports whether the host of a request, with or without a port, is this machine for every client.
func loopback(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	ip := net.ParseIP(strings.Trim(host, "[]"))
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}

// answerProfile answers a request for a profile of this process.
func answerProfile(w http.ResponseWriter, r *http.Request) {
	q := profile.Query{Kind: strings.TrimPrefix(r.URL.Path, Profiles), Duration: defaultProfile}
	switch q.Kind {
	case "profile":
		q.Kind = profile.CPU
	case profile.CPU:
		q.Kind = "" // Go's own package has no such path
	}
	if text := r.URL.Query().Get("seconds"); text != "" {
		q.Duration, _ = time.ParseDuration(text + "s") // an unreadable one is 0, which Check refuses
	}
	if !FromHere(r) {
		http.Error(w, "Profiles ask for no credentials, so they are answered on loopback only.", http.StatusForbidden)
		return
	}
	if CrossSite(r) { // also by a link, which could start a long profile
		http.Error(w, "Another site has sent this request. Profiles are for go tool pprof.", http.StatusForbidden)
		return
	}
	if err := q.Check(); err != nil {
		http.Error(w, fmt.Sprintf("%v; there are %sprofile?seconds=10, %[2]sheap and %[2]sgoroutine", err, Profiles), http.StatusBadRequest)
		return
	}
	until, c := time.Now().Add(q.Duration+writeTimeout), http.NewResponseController(w)
	if err := errors.Join(c.SetReadDeadline(until), c.SetWriteDeadline(until)); err != nil { // else the server breaks a long one off
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	p, err := profile.Take(r.Context(), q)
	switch {
	case errors.Is(err, profile.ErrBusy):
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = w.Write(p) // a client that has gone needs no answer
	}
}
