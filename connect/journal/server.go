package journal

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

// ServerOptions are those of NewServer.
type ServerOptions struct {
	// Addr is where to listen, "127.0.0.1:8080". Port 0 takes a free one; see Server.Addr. Anything but the loopback
	// interface needs a Token and TLS.
	Addr string
	// Token must be shown by senders: "Authorization: Bearer TOKEN". "" lets everyone in. At least 16 characters.
	Token string
	// TLS has the server's certificate; nil is plain HTTP.
	TLS *tls.Config
}

// ErrExposed is returned by NewServer for an address that others can reach, without a token or TLS.
var ErrExposed = errors.New("journal: listening beyond the loopback interface needs a token and TLS")

// minToken is the shortest token that is not guessed.
const minToken = 16

// A Server is an HTTP server for a journal.
type Server struct {
	http     http.Server
	listener net.Listener
}

// NewServer listens, and refuses to do so carelessly. Serve must follow: it takes the requests.
func NewServer(j *Journal, opt ServerOptions) (*Server, error) {
	if opt.Token != "" && len(opt.Token) < minToken {
		return nil, fmt.Errorf("journal: the token has fewer than %d characters", minToken)
	}
	return newServer(j, opt, j.guard(opt.Token, j.Handler(), j.refuse), opt.Token != "", io.Discard, func(net.Conn) { j.stats.refused.Add(1) })
}

// newServer is NewServer for any handler. Known reports that only known senders get through.
// Lines gets the HTTP server's log, as of failed handshakes. Unread is told of a connection whose request net/http has refused by itself.
func newServer(j *Journal, opt ServerOptions, handler http.Handler, known bool, lines io.Writer, unread func(net.Conn)) (*Server, error) {
	listener, err := net.Listen("tcp", opt.Addr)
	if err != nil {
		return nil, fmt.Errorf("journal: %w", err)
	}
	// The address is judged after listening: a name may stand for any.
	addr, ok := listener.Addr().(*net.TCPAddr)
	if loopback := ok && addr.IP.IsLoopback(); !loopback && (!known || opt.TLS == nil) {
		_ = listener.Close()
		return nil, fmt.Errorf("%w: %s", ErrExposed, listener.Addr())
	}
	if opt.TLS != nil {
		listener = tls.NewListener(listener, opt.TLS)
	}
	var unhandled sync.Map // the connections whose request has begun, and has not reached the handler
	return &Server{
		listener: listener,
		http: http.Server{
			ConnContext: func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, &unhandled, c) },
			Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				unhandled.Delete(r.Context().Value(&unhandled))
				handler.ServeHTTP(w, r)
			}),
			ConnState: func(c net.Conn, state http.ConnState) {
				if state == http.StateActive {
					unhandled.Store(c, nil)
				} else if _, was := unhandled.LoadAndDelete(c); was && state == http.StateClosed {
					unread(c)
				}
			},
			// A sender that dawdles holds room that others need.
			ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: 30*time.Second + 2*j.opt.Timeout,
			IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 128 << 10,
			ErrorLog: log.New(lines, "", 0), DisableGeneralOptionsHandler: true, // it would answer "OPTIONS *" with 200
		},
	}, nil
}

// Addr returns where the server listens.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// shutdownTimeout is how long requests may take that have begun when the server is ordered to end.
const shutdownTimeout = 10 * time.Second

// Serve takes requests until ctx ends, and returns when those that have begun are answered. The error is nil then.
func (s *Server) Serve(ctx context.Context) error {
	ended := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() {
		// The end of ctx is why we are here, so it cannot bound this.
		timeout, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
		defer cancel()
		err := s.http.Shutdown(timeout)
		if err != nil {
			_ = s.http.Close()
		}
		ended <- err
	})
	err := s.http.Serve(s.listener)
	if stop() { // it ended by itself
		return fmt.Errorf("journal: serve: %w", err)
	}
	if err := <-ended; err != nil {
		return fmt.Errorf("journal: requests did not end within %v: %w", shutdownTimeout, err)
	}
	return nil
}

var errToken = &requestError{http.StatusUnauthorized, "the bearer token is missing or wrong"}

// guard answers health checks. It passes requests with the token, and none of a web page.
func (j *Journal) guard(token string, next http.Handler, refuse func(http.ResponseWriter, *http.Request, error)) http.Handler {
	want := sha256.Sum256([]byte(token))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A page in the browser of someone on this machine could otherwise post to a server that listens here only.
		if r.Header.Get("Origin") != "" {
			refuse(w, r, &requestError{http.StatusForbidden, "requests from web pages are not taken"})
			return
		}
		if probes(r) {
			w.Header().Set("Cache-Control", "no-store")
			if err := j.health(); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			} else {
				answer(w, `{"ready":true}`+"\n")
			}
			return
		}
		if token != "" {
			scheme, shown, _ := strings.Cut(r.Header.Get("Authorization"), " ")
			got := sha256.Sum256([]byte(shown)) // of one length, so that comparing reveals nothing
			if !strings.EqualFold(scheme, "Bearer") || subtle.ConstantTimeCompare(got[:], want[:]) != 1 {
				w.Header().Set("WWW-Authenticate", `Bearer realm="journal"`)
				refuse(w, r, errToken)
				return
			}
		}
		size := len(r.RequestURI)
		for name, values := range r.Header {
			for _, v := range values {
				size += len(name) + len(v)
			}
		}
		if size > 20<<10 { // here, since net/http would not tell why it refuses
			refuse(w, r, &requestError{http.StatusRequestHeaderFieldsTooLarge, "its address and headers have more than 20 KiB: let the sender or the proxy set fewer"})
			return
		}
		next.ServeHTTP(w, r)
	})
}
