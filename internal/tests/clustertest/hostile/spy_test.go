package main

import (
	"io"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/testkit/must"
)

// The worker reads and closes its launch, and a connection gets the descriptor's number. Nothing that
// peek has left behind may close that.
func TestPeek(t *testing.T) {
	fd := must.Get(unix.MemfdCreate("launch", unix.MFD_CLOEXEC))
	must.Get(unix.Pwrite(fd, []byte("launch"), 0))
	peeked := must.Get(peek(fd))
	launch := os.NewFile(uintptr(fd), "launch")
	if read := must.Get(io.ReadAll(launch)); string(peeked) != "launch" || string(read) != "launch" {
		t.Errorf("peek has read %q, and the worker %q", peeked, read)
	}
	null := must.Get(os.Open(os.DevNull))
	must.Do(t, launch.Close())
	next := must.Get(unix.FcntlInt(null.Fd(), unix.F_DUPFD_CLOEXEC, fd))
	must.Do(t, null.Close())
	for range 3 { // a finalizer of the last round runs after all of the first
		done := make(chan struct{})
		runtime.SetFinalizer(new([64]byte), func(*[64]byte) { close(done) })
		runtime.GC()
		<-done
	}
	if err := unix.Close(next); err != nil {
		t.Errorf("the next user of descriptor %d finds: %v", fd, err)
	}
}
