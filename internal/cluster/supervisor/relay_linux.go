package supervisor

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
)

// makePipe makes the named pipe of a new process, and opens it for that to write to. It is open for reading too, so that a
// write without a relay waits when the pipe is full, and neither fails nor kills the worker.
func makePipe(path string) (*os.File, error) {
	err := os.Remove(path) // an earlier process, or one that it has forked, may have it open
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	if err == nil {
		err = unix.Mkfifo(path, 0o600)
	}
	if err != nil {
		return nil, fmt.Errorf("make the pipe of the output: %w", err)
	}
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_CLOEXEC, 0) // by os.OpenFile, it would become non-blocking
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return os.NewFile(uintptr(fd), path), nil
}

// startRelay starts the process that copies a pipe to an output: this very program, in a session of its own. It outlives
// the supervisor, as the worker does.
func startRelay(path string, o *output) (*process, error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0) // without O_NONBLOCK it would wait for a writer
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	in := os.NewFile(uintptr(fd), path)
	defer func() { _ = in.Close() }()
	cmd := exec.Command("/proc/self/exe", o.path, strconv.FormatInt(o.most, 10), strconv.Itoa(o.files))
	cmd.Env = []string{cluster.RoleVariable + "=" + roleRelay, "GOMAXPROCS=2", "GOGC=20"}
	cmd.Dir, cmd.Stdin, cmd.SysProcAttr = "/", in, &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the relay of the output: %w", err)
	}
	return watched(cmd)
}

// end waits until the process has ended, and reaps it; false if close came before.
func (p *process) end() bool {
	if !p.awaitEnd() {
		return false
	}
	_, _ = p.wait4(0)
	return true
}

const (
	// relayTime is how long a relay may go on when its worker has ended, and another process still
	// writes to the pipe.
	relayTime = 500 * time.Millisecond
	// relayPatience is how much longer it may take when none does: on a busy machine it may not even
	// have begun, and the worker's last words are still in the pipe.
	relayPatience = 10 * time.Second
)

// settle waits until the relay has written everything. One that goes on, since an escaped process has the pipe open, is
// killed.
func (r *relay) settle() {
	if r == nil || routine.Within(relayTime, r.ended) || writerless(r.pipe) && routine.Within(relayPatience, r.ended) {
		return
	}
	_ = unix.Kill(r.pid, unix.SIGKILL)
	<-r.ended
}

// writerless reports whether no process has a named pipe open for writing.
func writerless(path string) bool {
	in, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Close(in) }()
	// A reader is told that the last writer has gone only if one has come since it opened the pipe.
	syscall.ForkLock.RLock() // a child would stay a writer until it executes
	if out, err := unix.Open(path, unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err == nil {
		_ = unix.Close(out)
	}
	syscall.ForkLock.RUnlock()
	polled := []unix.PollFd{{Fd: int32(in)}}
	_, err = unix.Poll(polled, 0)
	return err == nil && polled[0].Revents&unix.POLLHUP != 0
}
