package beat

import (
	"context"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/cluster"
)

// eachByKernel is Each with a timerfd, and returns early if that fails. A timer of Go wakes three times
// as many threads: the runtime polls during its last millisecond.
func eachByKernel(ctx context.Context, f func()) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return
	}
	timer := os.NewFile(uintptr(fd), "beat")
	defer timer.Close()
	defer context.AfterFunc(ctx, func() { _ = timer.SetReadDeadline(time.Now()) })()
	for count := make([]byte, 8); ; f() {
		next := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(Within(cluster.KeepaliveEvery)))}
		if unix.TimerfdSettime(fd, 0, &next, nil) != nil {
			return
		}
		if _, err := timer.Read(count); err != nil {
			return
		}
	}
}
