// Package probe answers the HTTP requests of those that watch over a process: /readyz reports whether it does its work,
// /livez and /healthz that it lives, /metrics returns its metrics, /debug/pprof/ its profiles,
// and / is a page for people, if the process has one.
//
//	at, close, err := probe.Serve(probe.Address{Listen: "127.0.0.1:8080"}, probe.Handlers{Ready: ready, Metrics: metrics})
//
// It asks for no credentials, so it listens on loopback only, unless it has a certificate. ServeBare shows no data, and listens anywhere.
package probe

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/withhold"
)

// ErrAddress occurs when an Address is invalid. The message names the remedy.
var ErrAddress = errors.New("invalid address for HTTP")

// An Address is where and how requests are answered.
type Address struct {
	Listen    string // host and port
	Cert, Key string // PEM files for TLS; both may be left out on loopback. They are read anew for each connection
}

// Check returns ErrAddress if the address is invalid.
func (a Address) Check() error {
	host, _, err := net.SplitHostPort(a.Listen)
	switch ip := net.ParseIP(host); {
	case err != nil:
		return fmt.Errorf("%w: %.80q: %w; take one such as 127.0.0.1:8080", ErrAddress, a.Listen, err)
	case (a.Cert == "") != (a.Key == ""):
		return fmt.Errorf("%w: %.80s: TLS needs a certificate and its key", ErrAddress, a.Listen)
	case a.Cert == "" && host != "localhost" && (ip == nil || !ip.IsLoopback()):
		return fmt.Errorf("%w: %.80s is not loopback, and there is no TLS: take 127.0.0.1, or give a certificate", ErrAddress, a.Listen)
	case a.Cert != "":
		if _, err := tls.LoadX509KeyPair(a.Cert, a.Key); err != nil {
			return fmt.Errorf("%w: %w", ErrAddress, err)
		}
	}
	return nil
}

// URL returns the address with its scheme.
func (a Address) URL() string {
	if a.Cert != "" {
		return "https://" + a.Listen
	}
	return "http://" + a.Listen
}

// Handlers answer the requests that differ between processes.
type Handlers struct {
	Ready   http.Handler // /readyz
	Metrics http.Handler // /metrics
	Page    http.Handler // / and all other paths; may be nil
}

var lives = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("ok\n")) })

// routes returns all handlers by their patterns.
func (h Handlers) routes() map[string]http.Handler {
	all := map[string]http.Handler{
		"/readyz": h.Ready, "/metrics": h.Metrics, "/livez": lives, "/healthz": lives,
		"GET " + Profiles: http.HandlerFunc(answerProfile),
	}
	if h.Page != nil {
		all["/"] = h.Page
	}
	return all
}

// writeTimeout is how long an answer may take, besides the duration of a profile.
const writeTimeout = 10 * time.Second

// Serve answers requests until close is called, which breaks off answers that are under way. It returns the host and the port, which
// is another one than that of the address if that is 0.
func Serve(a Address, h Handlers) (at string, close func(), err error) {
	if err := a.Check(); err != nil {
		return "", nil, err
	}
	listener, err := net.Listen("tcp", a.Listen)
	if err != nil {
		return "", nil, err
	}
	at = listener.Addr().String()
	if a.Cert != "" {
		listener = tls.NewListener(listener, &tls.Config{
			MinVersion: tls.VersionTLS12,
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
				c, err := tls.LoadX509KeyPair(a.Cert, a.Key) // a renewed one counts at once
				return &c, err
			},
		})
	}
	mux := http.NewServeMux()
	for pattern, handler := range h.routes() {
		mux.Handle(pattern, handler)
	}
	return at, serve(listener, ownName(mux)), nil
}

// ServeBare is Serve for a kubelet and Prometheus, which come from other hosts and without TLS. So it has
// no page and no profiles, and /readyz gives no reason: the text of a problem may quote a tuple.
func ServeBare(listen string, ready func() bool, metrics http.Handler) (at string, close func(), err error) {
	if _, _, err := net.SplitHostPort(listen); err != nil {
		return "", nil, fmt.Errorf("%w: %.80q: %w; take one such as :9090", ErrAddress, listen, err)
	}
	listener, err := net.Listen("tcp", listen)
	if err != nil {
		return "", nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /livez", lives)
	mux.Handle("GET /healthz", lives)
	mux.Handle("GET /metrics", metrics)
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		is := ready()
		Answer(w, is, map[string]bool{"ready": is})
	})
	return listener.Addr().String(), serve(listener, mux), nil
}

func serve(listener net.Listener, h http.Handler) (close func()) {
	server := &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 5 * time.Second, WriteTimeout: writeTimeout, MaxHeaderBytes: 16 << 10}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // it returns when close is called
	return func() {
		_ = server.Close()
		serving.Wait()
	}
}

// ownName refuses requests without TLS that name a host other than this machine: a page from elsewhere could have its own name resolved to
// 127.0.0.1, and read the answers. Old clients name none, and browsers always do.
func ownName(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS == nil && r.Host != "" && !loopback(r.Host) {
			http.Error(w, "This address answers on loopback only, and to requests that name localhost or 127.0.0.1. Have a proxy in front set the header Host to one of them.", http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// Answer answers a request for /readyz: 200 or 503, with a JSON value, which must be one that can be encoded.
func Answer(w http.ResponseWriter, ready bool, body any) {
	text, err := json.Marshal(body)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if err != nil {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	if !ready {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = w.Write(append(withhold.JSON(text), '\n')) // a client that has gone needs no answer
}
