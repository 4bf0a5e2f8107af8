package netlab_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/netlab"
	"github.com/askback/askback/internal/testkit/suite"
)

// Two hosts reach each other until a link is pulled.
func TestLink(t *testing.T) {
	suite.System(t)
	lab := netlab.New(t)
	a, b := lab.Host("a"), lab.Host("b")
	connected := func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		// The neighbour's hardware address is asked for and answered, or not: there need be no ping.
		_, _ = a.Run(ctx, "ip", "neigh", "flush", "all")
		_, _ = a.Run(ctx, "timeout", "1", "bash", "-c", "exec 3<>/dev/tcp/"+b.IP+"/9")
		out, err := a.Run(ctx, "ip", "neigh", "show", b.IP)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(out), "lladdr")
	}
	answers := func() bool { // one try has a second, which a stalled machine may miss
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
			if connected() {
				return true
			}
		}
		return false
	}
	if !answers() {
		t.Fatal("b does not answer")
	}
	b.Down()
	if connected() {
		t.Fatal("b answers although its link is pulled")
	}
	b.Up()
	if !answers() {
		t.Fatal("b does not answer again")
	}
	b.Mute()
	if connected() {
		t.Fatal("b answers although it is mute")
	}
	b.Unmute()
	if !answers() {
		t.Fatal("b does not answer after it was mute")
	}
}

// A process ends when it is killed, and what it printed is there.
func TestProcess(t *testing.T) {
	suite.System(t)
	lab := netlab.New(t)
	h := lab.Host("a")
	p := h.Start("sleeper", "sh", "-c", "echo hello; sleep 1000")
	for deadline := time.Now().Add(time.Minute); !strings.Contains(p.Tail(100), "hello"); {
		if time.Now().After(deadline) {
			t.Fatal("it prints nothing")
		}
		time.Sleep(5 * time.Millisecond)
	}
	if n := len(h.PIDs()); n < 1 {
		t.Fatalf("%d processes", n)
	}
	p.Kill()
	select {
	case <-p.Ended():
	default:
		t.Fatal("it has not ended")
	}
}

// No process and no namespace of a lab outlives a test whose process is killed.
func TestKilled(t *testing.T) {
	suite.System(t)
	h := netlab.New(t).Host("a") // or skip
	if os.Getenv("NETLAB_TEST_VICTIM") != "" {
		p := h.Start("sleeper", "sleep", "1000")
		for len(h.PIDs()) == 0 { // until it has entered the namespace
		}
		fmt.Println(p.PID())
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
	victim := exec.Command(os.Args[0], "-test.run=^TestKilled$")
	victim.Env = append(os.Environ(), "NETLAB_TEST_VICTIM=1")
	out, _ := victim.Output()
	sleeper, err := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil {
		t.Fatalf("the victim has printed %q", out)
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", sleeper))
		spaces, err := exec.Command("ip", "netns", "list").Output()
		if err == nil && len(command) == 0 && !strings.Contains(string(spaces), fmt.Sprintf("ab%d-", victim.Process.Pid)) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("left behind: process %q, namespaces %s (%v)", command, spaces, err)
		}
	}
}

// A failure of the network within a subtest ends that subtest, and no other.
func TestFor(t *testing.T) {
	suite.System(t)
	l := netlab.New(t)
	h := l.Host("a")
	of := &recorder{TB: t}
	end := l.For(of)
	h.Unmute() // it is not mute, so tc fails
	end()
	if !of.failed {
		t.Error("the failure was not reported to the subtest")
	}
}

// A recorder is a subtest that only records that it has failed.
type recorder struct {
	testing.TB
	failed bool
}

func (r *recorder) Fatalf(string, ...any) { r.failed = true }
