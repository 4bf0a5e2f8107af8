package jobdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// The socket has a directory of its own, since it is made with the modes that the umask leaves, and some systems pass over
// those of a socket.
const (
	controlDir = "control"
	socketName = "socket"
)

// Serve answers requests on the socket of a directory until stop is called, which ends those that are under way. The
// caller holds the directory's lock, so a socket that is there is that of a process which has died.
func Serve(dir string, h http.Handler) (stop func(), err error) {
	control := filepath.Join(dir, controlDir)
	remove := func() error {
		if err := os.Remove(filepath.Join(control, socketName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	var listener *net.UnixListener
	if err = os.MkdirAll(control, 0o700); err == nil {
		err = errors.Join(os.Chmod(control, 0o700), remove())
	}
	if err == nil {
		err = withSocket(dir, func(path string) (err error) {
			listener, err = net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
			return err
		})
	}
	if err != nil {
		return nil, fmt.Errorf("listen in %s: %w", control, err)
	}
	listener.SetUnlinkOnClose(false) // its path may be gone
	server, ended := &http.Server{Handler: h, ReadHeaderTimeout: patience, ErrorLog: quiet()}, make(chan struct{})
	go func() { defer close(ended); _ = server.Serve(listener) }()
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second) // for answers that tell why they are cut short
		defer cancel()
		_, _ = server.Shutdown(ctx), server.Close()
		<-ended
		_, _ = remove(), os.Remove(control)
	}, nil
}

func quiet() *log.Logger { return slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) }

// patience is how long a job waits for a client that neither sends nor reads.
const patience = 30 * time.Second

func dial(ctx context.Context, dir string) (conn net.Conn, err error) {
	err = withSocket(dir, func(path string) (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, "unix", path)
		return err
	})
	return conn, err
}

// maxPath is the longest path of a socket on any system.
const maxPath = 103

// withSocket calls use with a path of the directory's socket that is short enough: if need be, through a temporary link.
func withSocket(dir string, use func(path string) error) error {
	control, err := filepath.Abs(filepath.Join(dir, controlDir))
	if err != nil {
		return err
	}
	if path := filepath.Join(control, socketName); len(path) <= maxPath {
		return use(path)
	}
	temp := os.TempDir()
	if len(temp) > maxPath/2 {
		temp = "/tmp"
	}
	short, err := os.MkdirTemp(temp, "askback-")
	if err != nil {
		return fmt.Errorf("the path is too long for a socket: %w", err)
	}
	defer func() { _ = os.RemoveAll(short) }()
	link := filepath.Join(short, controlDir)
	if err := os.Symlink(control, link); err != nil {
		return fmt.Errorf("the path is too long for a socket: %w", err)
	}
	return use(filepath.Join(link, socketName))
}
