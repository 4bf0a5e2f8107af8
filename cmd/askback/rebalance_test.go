package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A ranker has state that belongs to no key.
type ranker struct{ seen []byte }

func (r *ranker) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	r.seen = fmt.Append(r.seen[:0], t.Int(0))
	return nil
}

func (r *ranker) Snapshot() ([]byte, error) { return r.seen, nil }

func (r *ranker) Restore(b []byte) error {
	r.seen = append(r.seen[:0], b...)
	return nil
}

// ranked is numbers with a ranker. Its program prints a line without an end.
func ranked() topology.Topology {
	fmt.Print("loading settings... ")
	b := numbers()
	b.Bolt("ranker", func() bolt.Bolt { return new(ranker) }).Shuffle("all")
	return b
}

// A rescale is refused, and succeeds with the flag that the refusal names.
func TestRebalanceFollowsItsRemedy(t *testing.T) {
	suite.System(t)
	t.Parallel()
	out, _ := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0",
		"--detection", "30s", "--dir", openDir(t))
	u := user{t, []string{"--server", address(t, out)}}
	user{t, append(u.args[:2:2], "--", "ranked")}.do("submit", script(t))
	u.described(5)
	rescale := []string{"rebalance", "numbers", "--parallel", "ranker=3"}
	_, err := u.try(rescale...)
	remedy := regexp.MustCompile(`--drop-state \S+`).FindString(fmt.Sprint(err))
	if remedy == "" {
		t.Fatalf("the refusal names no remedy: %v", err)
	}
	for range 2 { // the second time only the state changes
		if got := u.do(append(rescale, strings.Fields(remedy)...)...); !strings.Contains(got, "7 tasks, after a pause") {
			t.Errorf("with %s: %s", remedy, got)
		}
		u.described(7)
	}
}
