package supervisor

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
)

// A process is a running worker, the leader of a session, and all that it has forked into that session.
//
// It is watched by a pidfd, which stands for this process and no other. The process id stays its own until it is reaped,
// or, if an earlier supervisor started it, until all of its session have ended.
type process struct {
	pid  int
	born uint64 // in ticks of the system's clock since it started
	fd   *os.File
	pipe *os.File // see keep; may be nil
}

// start starts a program. The kernel holds the process before its first instruction until prepare has returned: so it is
// limited before it can fork. If prepare fails, or this process ends before, the program never runs.
//
// It tries again for a moment if the file is held open for writing: a child that was forked while the cache wrote it has
// it until it executes.
func start(p *program, prepare func(*process) error) (proc *process, err error) {
	for try := 0; ; try++ {
		proc, err = startOnce(p, prepare)
		if !errors.Is(err, unix.ETXTBSY) || try == 200 {
			return proc, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// startOnce starts the program from a thread of its own, which ends with that: what the thread has set, and that it may
// trace the process, cannot be undone or handed on.
func startOnce(p *program, prepare func(*process) error) (proc *process, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // and not unlocked: the thread ends with this goroutine
		if err = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
			err = fmt.Errorf("start the program: no_new_privs: %w", err)
			return
		}
		if proc, err = startHeld(p); err != nil {
			return
		}
		if err = proc.hold(); err == nil {
			err = prepare(proc)
		}
		if err == nil {
			err = proc.release()
		}
		if err != nil {
			proc.discard()
			proc = nil
		}
	}()
	<-done
	return proc, err
}

// startHeld starts a program that stops at its first instruction.
func startHeld(p *program) (*process, error) {
	cmd := exec.Command(p.path, p.args...)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = p.env, p.dir, p.output, p.output
	cmd.ExtraFiles = append(make([]*os.File, cluster.LaunchFD-3), p.launch)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Ptrace: true} // a session, and so a process group, of its own
	if p.owner != nil {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: p.owner.uid, Gid: p.owner.gid}
	}
	switch err := cmd.Start(); {
	case errors.Is(err, unix.ENOEXEC):
		return nil, fmt.Errorf("%w: build it for this system: %w", errNoProgram, err)
	case errors.Is(err, unix.EPERM) && !canTrace():
		return nil, fmt.Errorf("start the program: %w: %w", errNoTrace, err)
	case errors.Is(err, unix.EACCES) && p.owner != nil:
		return nil, fmt.Errorf("start the program: %w: user %s must be able to pass through the directories above it", err, p.owner.name)
	case err != nil:
		return nil, fmt.Errorf("start the program: %w", err)
	}
	return watched(cmd)
}

// watched returns the process of a started command. One that cannot be watched is killed.
func watched(cmd *exec.Cmd) (*process, error) {
	defer func() { _ = cmd.Process.Release() }() // we wait for it in our own way
	proc := &process{pid: cmd.Process.Pid}
	if err := proc.watch(); err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return nil, err
	}
	s, _ := statOf(proc.pid) // it is there, if only as a zombie: no other process reaps it
	proc.born = s.born
	return proc, nil
}

// hold waits until the process has stopped at its first instruction. From then on it is killed if this thread, or the
// whole supervisor, ends before release.
func (p *process) hold() error {
	status, err := p.wait4(unix.WALL)
	if err != nil {
		return fmt.Errorf("hold the program: %w", err)
	}
	if !status.Stopped() {
		return fmt.Errorf("hold the program: it has ended: wait status %#x", int(status))
	}
	if err := unix.PtraceSetOptions(p.pid, unix.PTRACE_O_EXITKILL); err != nil {
		return fmt.Errorf("hold the program: %w", err)
	}
	return nil
}

// release lets the process run.
func (p *process) release() error {
	if err := unix.PtraceDetach(p.pid); err != nil {
		return fmt.Errorf("release the program: %w", err)
	}
	return nil
}

// discard kills a process that is held, and waits for its end.
func (p *process) discard() {
	_ = unix.Kill(p.pid, unix.SIGKILL)
	for {
		if status, err := p.wait4(unix.WALL); err != nil || !status.Stopped() {
			break
		}
	}
	p.close()
}

// sealed returns a file that no other process can see, with a text to read. A pipe would need a writer until it is
// read.
func sealed(text []byte) (*os.File, error) {
	fd, err := unix.MemfdCreate("launch", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("hand over the launch: %w", err)
	}
	f := os.NewFile(uintptr(fd), "launch")
	if _, err = f.Write(text); err == nil {
		_, err = f.Seek(0, 0)
	}
	if err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("hand over the launch: %w", err)
	}
	return f, nil
}

// find returns a process that an earlier supervisor started, or nil if it has ended. Processes that it left in its
// session are killed.
func find(pid int, born uint64) (*process, error) {
	if pid < 2 {
		return nil, nil // none was written down
	}
	proc := &process{pid: pid, born: born}
	if s, there := statOf(pid); there && s.born != born {
		return nil, nil // another has its number, so nothing of it can be left
	} else if !there || s.state == 'Z' || s.session != pid {
		sweep(pid)
		return nil, nil
	}
	if err := proc.watch(); err != nil {
		if errors.Is(err, unix.ESRCH) {
			sweep(pid)
			return nil, nil
		}
		return nil, err
	}
	if s, there := statOf(pid); there && s.born != born { // it ended between, and another has its number
		proc.close()
		return nil, nil
	}
	return proc, nil
}

// watch opens the pidfd. The Go runtime waits for it without a thread.
func (p *process) watch() error {
	fd, err := unix.PidfdOpen(p.pid, unix.PIDFD_NONBLOCK)
	if err != nil {
		return fmt.Errorf("watch process %d: %w", p.pid, err)
	}
	p.fd = os.NewFile(uintptr(fd), "pidfd")
	return nil
}

// watchThreads watches a few threads of the process. Linux before 6.9 cannot, and then the watch is silent.
func (p *process) watchThreads() *threadWatch {
	const most, pidfdThread = 4, unix.O_EXCL
	w := &threadWatch{dying: make(chan struct{}, 1)}
	entries, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.pid))
	for _, e := range entries {
		id, err := strconv.Atoi(e.Name())
		if err != nil || id == p.pid || len(w.fds) == most { // the end of the first thread is reported last
			continue
		}
		fd, err := unix.PidfdOpen(id, unix.PIDFD_NONBLOCK|pidfdThread)
		if err != nil {
			continue
		}
		thread := &process{fd: os.NewFile(uintptr(fd), "pidfd")}
		w.fds = append(w.fds, thread.fd)
		w.group.Go(func() {
			if !thread.awaitEnd() {
				return
			}
			if s, _ := statOf(p.pid); s.doomed { // else only the thread has ended
				routine.Wake(w.dying)
			}
		})
	}
	return w
}

// close ends the watching. The process lives on.
func (p *process) close() { _, _ = p.fd.Close(), p.pipe.Close() }

// keep holds the pipe of the process's output open until close. Else what is in it would be lost if the process ended
// before its relay began.
func (p *process) keep(pipe string) { p.pipe, _ = os.OpenFile(pipe, os.O_RDONLY|unix.O_NONBLOCK, 0) }

// wait waits until the process has ended, kills the processes that it has left behind, and returns how it ended; false
// if close came before.
func (p *process) wait() (exit, bool) {
	if !p.awaitEnd() {
		return exit{}, false
	}
	sweep(p.pid) // before it is reaped: until then its number is its own
	return p.reap(), true
}

// awaitEnd waits until the process has ended, and reports false if it is closed before.
func (p *process) awaitEnd() bool {
	raw, err := p.fd.SyscallConn()
	return err == nil && raw.Read(func(fd uintptr) bool { return readable(int(fd)) }) == nil
}

// wait4 is the system call, made again when a signal interrupts it.
func (p *process) wait4(options int) (status unix.WaitStatus, err error) {
	for {
		if _, err = unix.Wait4(p.pid, &status, options, nil); !errors.Is(err, unix.EINTR) {
			return status, err
		}
	}
}

func readable(fd int) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
	return err == nil && n > 0
}

// reap returns how the process ended. Another's child is reaped by another: until then its exit status may stand in its
// stat, and afterwards newer systems report it.
func (p *process) reap() exit {
	if status, err := p.wait4(0); err == nil {
		return exitOf(syscall.WaitStatus(status))
	}
	raw, err := p.fd.SyscallConn()
	if err != nil {
		return exit{}
	}
	for range 10 {
		if s, there := statOf(p.pid); there && s.born == p.born && s.exit != 0 { // 0: or we may not see it
			return exitOf(syscall.WaitStatus(s.exit))
		}
		var info unix.PidfdInfo
		_ = raw.Control(func(fd uintptr) {
			info = unix.PidfdInfo{Mask: unix.PIDFD_INFO_EXIT}
			err = unix.IoctlPidfdInfo(int(fd), &info)
		})
		if err == nil && info.Mask&unix.PIDFD_INFO_EXIT != 0 {
			return exitOf(syscall.WaitStatus(info.Exit_code))
		}
		time.Sleep(time.Millisecond)
	}
	return exit{}
}

// signal sends a signal to the process and to those that it forked into its process group.
func (p *process) signal(s syscall.Signal) { _ = unix.Kill(-p.pid, s) }

// kill kills the process, all of its session, and processes that it has forked elsewhere.
func (p *process) kill() {
	left := straysOf(p.pid)
	p.signal(unix.SIGKILL)
	left.kill()
	sweep(p.pid)
}

// strays returns the processes that this one has forked into other sessions: once it has ended they cannot be traced to
// it.
func (p *process) strays() strays { return straysOf(p.pid) }

// over reports whether the process has ended, also before it is reaped.
func (p *process) over() bool {
	s, there := statOf(p.pid)
	return !there || s.born != p.born || s.state == 'Z'
}

// stopped reports whether the process is stopped by a signal.
func (p *process) stopped() bool {
	s, there := statOf(p.pid)
	return there && (s.state == 'T' || s.state == 't')
}
