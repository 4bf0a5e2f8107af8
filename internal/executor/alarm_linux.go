package executor

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// An alarm makes a short timer punctual. An idle Go process waits for its timers in epoll_wait, which
// counts in milliseconds. A timerfd ends that wait in time; nobody needs to read it.
type alarm struct {
	file *os.File // which has it in the runtime's poller
	fd   int
}

// set rings just after a timer that was set to d. If it cannot, that timer is late and no more.
func (a *alarm) set(d time.Duration) {
	if a.file == nil {
		fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
		if err != nil {
			return
		}
		a.file, a.fd = os.NewFile(uintptr(fd), "alarm"), fd
	}
	_ = unix.TimerfdSettime(a.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
}

func (a *alarm) close() {
	if a.file != nil {
		_ = a.file.Close()
	}
}
