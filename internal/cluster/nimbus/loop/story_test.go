package loop_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
	"github.com/askback/askback/internal/testkit/storytest"
)

// TestStories shows what a leader writes, publishes and answers upon requests, also when it cannot write.
func TestStories(t *testing.T) {
	storytest.Run(t, func(t *testing.T) storytest.Site {
		s := newSite(t)
		s.Loop = loop.New(loop.Config{
			Core:       core.Config{NewInstance: func(name string) cluster.Instance { return cluster.Instance(name + "-00000000") }},
			Durability: "process", Writer: &shown{s.bucket, s}, Now: func() time.Time { return s.now },
			Publish: func(all ...cluster.Event) {
				for _, e := range all {
					s.note("publish %s of %q at %s, by %q: %s", e.Kind, e.Instance, e.At.Format("04:05.0"), e.By, e.Text)
				}
			},
			Depose: func(err error) {
				s.note("deposed: %v", err)
				s.stop(err)
			},
			NotWritten: func(err error) { s.note("not written: %v", err) },
			Prepare: func(x *core.Submission) bool {
				s.note("prepare %s", x.Instance)
				s.prepared = append(s.prepared, x)
				return !s.full
			},
		})
		return s.perform
	})
}

// A shown bucket notes what is written.
type shown struct {
	*bucket
	s *site
}

func (b *shown) PutRecord(ctx context.Context, r *cluster.Record) (uint64, error) {
	revision, err := b.bucket.PutRecord(ctx, r)
	last := "nobody"
	if r.Last != nil {
		last = fmt.Sprintf("%s by %s at %s", r.Last.Verb, r.Last.By, r.Last.At.Format("04:05.0"))
	}
	b.s.note("write %s: %s, placed in %d workers, last asked: %s; %v", r.Instance, r.Status, len(r.Placement), last, err)
	return revision, err
}

func (b *shown) DeleteRecord(ctx context.Context, name string) error {
	b.s.note("delete %s: %v", name, b.fails)
	return b.bucket.DeleteRecord(ctx, name)
}

func (b *shown) PutHost(_ context.Context, h *cluster.Host) error {
	b.s.note("write supervisor %s: %v", h.Name, b.fails)
	return b.fails
}

func (b *shown) DeleteHost(_ context.Context, name string) error {
	b.s.note("delete supervisor %s: %v", name, b.fails)
	return b.fails
}

func (s *site) note(format string, args ...any) {
	s.done = append(s.done, fmt.Sprintf(format, args...))
}

// answered notes an answer.
func (s *site) answered(r *cluster.Record, err error) {
	var refused *cluster.RequestError
	switch {
	case errors.As(err, &refused):
		s.note("answer: %s %s", refused.Code, refused.Text)
	case err != nil:
		s.note("answer: %v", err)
	default:
		s.note("answer: %s is %s", r.Instance, r.Status)
	}
}

func (s *site) perform(verb string, args []string) []string {
	s.done = nil
	name, ctx := strings.Join(args[:min(1, len(args))], ""), s.ctx
	if i := slices.Index(args, "by"); i > 0 {
		ctx = loop.WithUser(ctx, args[i+1])
	}
	wait, _ := time.ParseDuration(args[len(args)-1])
	switch verb {
	case "fail":
		s.fails = map[string]error{"not": nil, "unknown": cluster.ErrUnknown, "full": cluster.ErrFull, "other": errors.New("no right")}[name]
	case "busy":
		s.full = name == "yes"
	case "load":
		s.note("%v", s.Load(ctx))
	case "join":
		if err := s.Join(ctx, &cluster.Host{Name: name, Slots: len(args), Runtime: cluster.Runtime}); err != nil {
			s.answered(nil, err)
		}
	case "remove":
		if _, err := s.Remove(ctx, name); err != nil {
			s.answered(nil, err)
		}
	case "submit":
		for range max(1, len(args)-1) {
			s.Submit(submission(name, "n"), s.answered)
		}
	case "submitted":
		var err error
		if len(args) > 1 {
			err = &cluster.RequestError{Code: cluster.ErrCode(args[1]), Text: "the program cannot be read"}
		}
		s.Submitted(ctx, s.prepared[len(s.prepared)-1], "anna", err)
	case "kill":
		s.answered(s.Kill(ctx, &cluster.KillRequest{Name: name, Wait: wait}))
	case "activate", "deactivate":
		s.answered(s.Activate(ctx, name, verb == "activate"))
	case "rebalance":
		s.answered(s.Rebalance(ctx, &cluster.RebalanceRequest{Name: name}))
	case "level":
		s.answered(s.Level(ctx, &cluster.LevelRequest{Name: name, Level: "debug"}))
	case "task-log":
		s.answered(s.TaskLog(ctx, &cluster.TaskLogRequest{Name: name, Size: 1 << 25}))
	case "pass": // time, with a decision every 100 ms
		for end := s.now.Add(wait); s.now.Before(end); {
			s.now = s.now.Add(100 * time.Millisecond)
			s.Answered(s.now)
			for _, host := range args[:len(args)-1] {
				s.HostHeartbeat(s.now, &cluster.HostHeartbeat{Name: host})
			}
			s.Decide(s.ctx)
		}
	case "end":
		s.End()
	default:
		s.note("unknown command")
	}
	return s.done
}
