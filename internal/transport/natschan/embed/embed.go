package embed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/dirsync"
	"github.com/askback/askback/internal/base/filelock"
	"github.com/askback/askback/internal/stored"
)

// Errors of Start.
var (
	// ErrLocked: another server, in this process or another, uses the store. Stop it, or choose another Dir.
	ErrLocked = errors.New("the store is in use by another NATS server")
	// ErrListen: the address cannot be listened on, such as a port that is taken. Choose another, or port 0.
	ErrListen = errors.New("the NATS server in this process cannot listen")
	// ErrStart: the server did not start; its output is in the message.
	ErrStart = errors.New("the NATS server in this process did not start")
)

// Options of a server. The zero value is an in-process server with a store in a temporary directory.
type Options struct {
	// Dir holds the JetStream store. It is made if need be. "" is a temporary directory that Stop removes.
	Dir string
	// SyncAlways makes JetStream sync to the disk before it acknowledges: no acknowledged write is lost in a power cut, at
	// some 0.3-0.5 ms a publish.
	SyncAlways bool
	// SyncOnRequest prepares the server for Syncers.
	SyncOnRequest bool
	// SyncInterval is how often the store is synced otherwise; 0 is the server's default of 2 minutes.
	SyncInterval time.Duration
	// MaxPayload is the length of the longest message in bytes; 0 is the server's default of 1 MiB.
	MaxPayload int
	// Listen is the TCP address for clients, "127.0.0.1:4222". Port 0 takes a free one; see URL. "" does not
	// listen: only this process can connect, by InProcess.
	Listen string
	// ClientKey is the public NKey with which clients of Listen must sign the nonce; "" admits all.
	ClientKey string
	// StoreLimit bounds the store in bytes. When it is reached, publishes to streams fail. 0: the disk is the limit; the
	// server's own default, three quarters of the space that is free at its start, would hold after more was made free.
	StoreLimit int64
	// OnStore is called with a *StoreError when the store takes no writes any more, and again when the reason changes, and
	// with nil when it takes them again. Its calls come from one goroutine; they must not block, and must not call Stop.
	OnStore func(error)
	// Inventory guards the store in Dir against damage. Default: the server alone decides what it can read.
	Inventory Inventory
	// KeepStamp leaves the stamp of Dir as it is, if there is one. It is for a caller that only reads, or that calls
	// stored.StampDir before it writes.
	KeepStamp bool
}

// startTimeout is how long a server may take to be ready. Opening a large store takes a while.
const startTimeout = 30 * time.Second

// A Server is a running NATS server. Its methods may be called from several goroutines.
type Server struct {
	opts Options
	dir  string
	lock *filelock.Lock
	temp bool
	stop sync.Once
	err  error // of stop

	mu sync.Mutex
	// nats is a *server.Server, another one after each restart. No field or method names that
	// type: each package that can reach it compiles the server's 600 generic functions again.
	nats any
	said *silence // its logger

	diskFailure atomic.Pointer[error] // see ErrDisk

	endKeeper context.CancelFunc
	keeper    sync.WaitGroup
	used      chan struct{} // see watchedConn
}

// Start starts a server and returns when clients can connect. It installs no signal handler and never exits the
// process: an error that ends a stand-alone server is returned.
func Start(opts Options) (*Server, error) {
	s := &Server{opts: opts, dir: opts.Dir, temp: opts.Dir == "", used: make(chan struct{}, 1)}
	if !s.temp { // before the lock's file is made, and before the server repairs or expires anything
		if err := stored.CheckDir(s.dir); err != nil {
			return nil, err
		}
	}
	if err := s.openDir(); err != nil {
		return nil, err
	}
	var err error
	if s.temp {
		s.opts.Inventory = nil
	} else {
		_ = dirsync.Sync(filepath.Dir(filepath.Clean(s.dir))) // one that this user may not read is seldom a new one
		err = s.prepareDir()
	}
	if err == nil {
		err = s.run()
	}
	if err != nil {
		_ = s.Stop()
		return nil, err
	}
	if s.opts.Listen != "" {
		s.opts.Listen = strings.TrimPrefix(s.URL(), "nats://") // a restart takes the same port
	}
	var ctx context.Context
	ctx, s.endKeeper = context.WithCancel(context.Background())
	s.keeper.Go(func() { s.keep(ctx) })
	s.keeper.Go(func() { s.evict(ctx) })
	s.keeper.Go(func() { s.keepInventory(ctx) })
	return s, nil
}

// InProcess connects clients without a socket. It fails once the server has stopped, and while it restarts.
func (s *Server) InProcess() nats.InProcessConnProvider { return inProcess{s} }

type inProcess struct{ *Server }

// InProcessConn connects to the server that runs now.
func (s inProcess) InProcessConn() (net.Conn, error) {
	n, _ := running(s.Server)
	conn, err := n.InProcessConn()
	if err != nil {
		return nil, err
	}
	return watchedConn{conn, s.used}, nil
}

// running returns the NATS server that runs now, or has run last, and its logger.
func running(s *Server) (*server.Server, *silence) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, _ := s.nats.(*server.Server)
	return n, s.said
}

// NATS returns the NATS server that runs now, or has run last. It is no method: see Server.nats.
func NATS(s *Server) *server.Server {
	n, _ := running(s)
	return n
}

// Stored returns how many bytes the store holds.
func (s *Server) Stored() (int64, error) {
	n, _ := running(s)
	is, err := n.Jsz(nil)
	if err != nil {
		return 0, err
	}
	return int64(is.Store), nil
}

// URL returns the address for clients, "nats://127.0.0.1:4222", or "" if the server does not listen.
func (s *Server) URL() string {
	n, _ := running(s)
	if addr, ok := n.Addr().(*net.TCPAddr); ok {
		return "nats://" + addr.String()
	}
	return ""
}

// Dir returns where the store is.
func (s *Server) Dir() string { return s.dir }

// Stop ends the server and waits until it has written and closed its store, which may then be copied.
// Clients lose their connection. Stopping twice is allowed.
func (s *Server) Stop() error {
	s.stop.Do(func() {
		if s.endKeeper != nil {
			s.endKeeper()
			s.keeper.Wait()
		}
		s.end()
		if s.endKeeper != nil { // else the store may be one that was refused
			s.UpdateInventory()
		}
		if n, _ := running(s); n != nil {
			finishRemovals(s.dir)
		}
		s.err = s.lock.Close()
		if s.temp {
			s.err = errors.Join(s.err, os.RemoveAll(s.dir))
		}
		if s.err != nil {
			s.err = fmt.Errorf("stop the NATS server in this process: %w", s.err)
		}
	})
	return s.err
}

// temporary begins the names of temporary stores, and lockName is the file by which the owner of a store holds it.
const (
	temporary = "askback-nats-"
	lockName  = "askback.lock"
)

// openDir makes the store's directory and locks it.
func (s *Server) openDir() (err error) {
	if s.temp {
		if s.dir, err = os.MkdirTemp("", temporary); err != nil {
			return fmt.Errorf("make a temporary store for the NATS server in this process: %w", err)
		}
		removeAbandoned(filepath.Dir(s.dir))
	} else if err = os.MkdirAll(s.dir, 0o700); err != nil {
		return fmt.Errorf("make the store of the NATS server in this process: %w", err)
	}
	// Two servers on one store damage it silently, so the server takes a lock first. The system releases the lock when the
	// process dies, however it dies.
	if s.lock, err = filelock.Take(filepath.Join(s.dir, lockName), ErrLocked); err != nil {
		err = fmt.Errorf("lock the store %s: %w", s.dir, err)
		if s.temp {
			err = errors.Join(err, os.RemoveAll(s.dir))
		}
	}
	return err
}

// end ends the NATS server and waits for that.
func (s *Server) end() {
	if n, _ := running(s); n != nil {
		n.Shutdown()
		n.WaitForShutdown()
	}
}

// unlimited is a limit beyond any disk.
const unlimited = 1 << 60

// run starts a NATS server.
func (s *Server) run() error {
	opts := s.opts
	o := &server.Options{
		ServerName:        "askback-" + strconv.Itoa(os.Getpid()),
		DontListen:        opts.Listen == "",
		NoSigs:            true,
		NoLog:             true,
		JetStream:         true,
		StoreDir:          s.dir,
		SyncAlways:        opts.SyncAlways || opts.SyncOnRequest && !s.groupsSyncs(),
		SyncInterval:      opts.SyncInterval,
		MaxPayload:        int32(opts.MaxPayload),
		JetStreamMaxStore: cmp.Or(opts.StoreLimit, unlimited),
	}
	if opts.MaxPayload < 0 || opts.MaxPayload > server.MAX_PENDING_SIZE {
		return fmt.Errorf("%w: MaxPayload of %d bytes: want 0 to %d", ErrStart, opts.MaxPayload, server.MAX_PENDING_SIZE)
	}
	if opts.ClientKey != "" {
		o.CustomClientAuthentication, o.AlwaysEnableNonce = clientKey(opts.ClientKey), true
	}
	if err := setListen(o, opts.Listen); err != nil {
		return err
	}
	if err := mendChecksums(s.dir); err != nil {
		return fmt.Errorf("%w: %w", ErrStart, err)
	}
	n, err := server.NewServer(o)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrStart, err)
	}
	said := &silence{}
	n.SetLoggerV2(said, false, false, false)
	s.mu.Lock()
	s.nats, s.said = n, said
	s.mu.Unlock()
	n.Start()
	switch fatal := said.fatal(); {
	case fatal != "" && opts.Listen != "" && n.Addr() == nil && n.JetStreamEnabled():
		return fmt.Errorf("%w on %s: %s", ErrListen, opts.Listen, fatal)
	case fatal != "":
		return fmt.Errorf("%w: %s", ErrStart, fatal)
	case !n.ReadyForConnections(startTimeout):
		return fmt.Errorf("%w within %v: %s", ErrStart, startTimeout, said.last())
	}
	s.syncReplacedFiles()
	return nil
}

func setListen(o *server.Options, listen string) error {
	if listen == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(listen)
	if err == nil {
		o.Port, err = strconv.Atoi(port)
	}
	if err != nil || o.Port < 0 || o.Port > 65535 {
		return fmt.Errorf("%w on %q: want host:port, such as 127.0.0.1:0", ErrListen, listen)
	}
	o.Host = host
	if o.Port == 0 {
		o.Port = server.RANDOM_PORT
	}
	return nil
}

// silence is the server's logger: it neither prints nor exits, and keeps the errors.
type silence struct {
	mu          sync.Mutex
	died, error string
}

func (l *silence) Fatalf(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.died == "" {
		l.died = fmt.Sprintf(format, args...)
	}
}

func (l *silence) Errorf(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.error = fmt.Sprintf(format, args...)
}

func (l *silence) Noticef(string, ...any) {}
func (l *silence) Warnf(string, ...any)   {}
func (l *silence) Debugf(string, ...any)  {}
func (l *silence) Tracef(string, ...any)  {}

func (l *silence) fatal() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.died
}

// last returns the last error that the server logged.
func (l *silence) last() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.error
}
