package main

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/suite"
)

// The command that describe prints lets a failed topology go on, and the tuple counts once.
func TestSkip(t *testing.T) {
	suite.System(t)
	out, stop := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--dir", openDir(t))
	u := user{t, []string{"--server", address(t, out)}}
	user{t, []string{"--", "bad"}}.do(append([]string{"submit", script(t)}, u.args...)...)
	until := func(is func() bool) {
		t.Helper()
		if !suite.Eventually(50*time.Millisecond, is) {
			t.Fatal(u.do("describe", "numbers"))
		}
	}
	var command []string
	until(func() bool {
		_, rest, found := strings.Cut(u.do("describe", "numbers"), "without this tuple: askback ")
		line, _, _ := strings.Cut(rest, "\n")
		command = strings.Fields(line)
		return found
	})
	if _, err := u.try("skip", "numbers", "even.0:1:000000000000"); exitStatus(err) != exitConflict || !strings.Contains(err.Error(), command[2]) {
		t.Errorf("another tuple: %v", err)
	}
	task, _, _ := strings.Cut(command[2], ":")
	passed := uint64(1000)
	for _, next := range [][]string{command, {"restart", "numbers", task}, command} {
		u.do(next...)
		until(func() bool {
			d := u.described(4)
			for _, x := range d.Tasks {
				if x.Task.String() == task && x.Consumed > passed+100 && x.DroppedTuples == 1 && d.Topology.Status == "active" {
					passed = x.Consumed
					return true
				}
			}
			return false
		})
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}
