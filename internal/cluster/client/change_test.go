package client

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/msgid"
)

// changes are all requests that change something.
func changes(c *Client) map[string]func(context.Context) error {
	only := func(_ any, err error) error { return err }
	return map[string]func(context.Context) error{
		"submit": func(ctx context.Context) error {
			return only(c.requestSubmit(ctx, Submission{Name: "words", spec: &cluster.Spec{Name: "words"}}, cluster.Artefact{SHA256: strings.Repeat("ab", 32), Size: 1}))
		},
		"kill":       func(ctx context.Context) error { return only(c.Kill(ctx, "words", 0)) },
		"activate":   func(ctx context.Context) error { return only(c.Activate(ctx, "words")) },
		"deactivate": func(ctx context.Context) error { return only(c.Deactivate(ctx, "words")) },
		"restart":    func(ctx context.Context) error { return only(c.Restart(ctx, "words", msgid.Alias{Operator: "a"})) },
		"task-log":   func(ctx context.Context) error { return only(c.SetTaskLog(ctx, "words", 1<<20)) },
		"log-level":  func(ctx context.Context) error { return only(c.SetLogLevel(ctx, "words", "debug", 0)) },
		"rebalance":  func(ctx context.Context) error { return only(c.Rebalance(ctx, "words", 2)) },
		"rescale": func(ctx context.Context) error {
			return only(c.Rescaled(ctx, "words", map[string]int{"a": 2}, savepoint.Choices{}, func() {}, nil))
		},
		"remove":   func(ctx context.Context) error { return only(c.RemoveHost(ctx, "a")) },
		"programs": func(ctx context.Context) error { return only(c.Programs(ctx, cluster.ProgramsRequest{Remove: true})) },
	}
}

// A request that a nimbus may have got is not reported as one that has failed. One that none has got, or that was refused, is.
func TestUnknownOutcome(t *testing.T) {
	full := &cluster.RequestError{Code: cluster.CodeUnavailable, Text: "the stores are full"}
	for name, test := range map[string]struct {
		nimbus    func(s *standin.Cluster)
		interrupt bool
		unknown   bool
	}{
		"no nimbus":   {nimbus: func(*standin.Cluster) {}},
		"refused":     {nimbus: func(s *standin.Cluster) { s.Answer("askback.api.>", full) }},
		"starved":     {nimbus: func(s *standin.Cluster) { s.Handle("askback.api.>", func(*nats.Msg) {}) }, unknown: true},
		"interrupted": {nimbus: func(s *standin.Cluster) { s.Handle("askback.api.>", func(*nats.Msg) {}) }, interrupt: true, unknown: true},
		"deposed":     {nimbus: func(s *standin.Cluster) { s.Answer("askback.api.>", cluster.ErrOver) }, unknown: true},
		"refused, then silent": {unknown: true, nimbus: func(s *standin.Cluster) {
			seen := map[string]bool{}
			s.Handle("askback.api.>", func(m *nats.Msg) {
				if !seen[m.Reply] {
					_ = m.RespondMsg(standin.Reply(m, full))
				}
				seen[m.Reply] = true
			})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			natstest.Bubble(t, func(t *testing.T) {
				s := standin.StartInProcess(t)
				test.nimbus(s)
				c := dial(t, s, func(o *Options) { o.Timeout = time.Second })
				for verb, send := range changes(c) {
					ctx, cancel := context.WithCancel(t.Context())
					if test.interrupt {
						time.AfterFunc(100*time.Millisecond, cancel)
					}
					err := send(ctx)
					cancel()
					if err == nil || strings.Contains(err.Error(), "the outcome is unknown") != test.unknown || errors.Is(err, context.Canceled) != test.interrupt {
						t.Errorf("%s: %v", verb, err)
					}
				}
				if _, err := c.List(t.Context()); err == nil || strings.Contains(err.Error(), "outcome") {
					t.Errorf("list, which changes nothing: %v", err)
				}
			})
		})
	}
}

// A command that waits for its handover outlasts a takeover, and gives up if no nimbus follows.
func TestHandoverOutlastsTakeover(t *testing.T) {
	for outage, outlasts := range map[time.Duration]bool{12 * time.Second: true, time.Hour: false} {
		natstest.Bubble(t, func(t *testing.T) {
			s := standin.StartInProcess(t)
			done, back := standin.Description(), time.Now().Add(outage)
			done.Record.Handovers = []cluster.HandoverResult{{Nonce: "n"}}
			s.Handle("askback.api.view."+cluster.VerbDescribe, func(m *nats.Msg) {
				if time.Now().After(back) {
					_ = m.RespondMsg(standin.Reply(m, done))
				}
			})
			begun := standin.Description().Record
			begun.Handover = &cluster.Handover{Nonce: "n"}
			c := dial(t, s, func(o *Options) { o.Timeout = 5 * time.Second })
			_, err := c.handed(t.Context(), &begun, "n", nil)
			if outlasts && err != nil || !outlasts && !errors.As(err, new(*UnknownError)) {
				t.Errorf("without a nimbus for %v: %v", outage, err)
			}
		})
	}
}

// A savepoint that is interrupted on its way to nimbus is ended after it has begun. If nimbus is silent, it may yet begin.
func TestInterruptedSavepoint(t *testing.T) {
	for _, answers := range []bool{true, false} {
		natstest.Bubble(t, func(t *testing.T) {
			s := standin.StartInProcess(t)
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			var begun, ended atomic.Bool
			s.Handle("askback.api.operate."+cluster.VerbSavepoint, func(m *nats.Msg) {
				var q cluster.SavepointRequest
				if interrupt(); answers && json.Unmarshal(m.Data, &q) == nil {
					time.Sleep(time.Second) // of the bubble's clock
					r := standin.Description().Record
					r.Handover = &cluster.Handover{Kind: cluster.ForSavepoint, Nonce: q.Nonce}
					begun.Store(true)
					_ = m.RespondMsg(standin.Reply(m, r))
				}
			})
			s.Handle("askback.api.operate."+cluster.VerbEndSavepoint, func(m *nats.Msg) {
				ended.Store(begun.Load())
				_ = m.RespondMsg(standin.Reply(m, standin.Description().Record))
			})
			_, _, err := dial(t, s, nil).Savepoint(ctx, Saving{Name: "words", File: "words.savepoint", To: io.Discard, Stop: true})
			if !errors.Is(err, context.Canceled) || ended.Load() != answers || errors.As(err, new(*UnknownError)) == answers {
				t.Errorf("nimbus answers: %v; ended after the beginning: %v; %v", answers, ended.Load(), err)
			}
		})
	}
}

// The reason of a refusal is not lost when the caller's own time runs out first.
func TestRefusalOutlivesDeadline(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := standin.StartInProcess(t)
		s.Answer("askback.api.>", &cluster.RequestError{Code: cluster.CodeUnavailable, Text: "the stores are full"})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := dial(t, s, func(*Options) {}).List(ctx); err == nil || err.Error() != "the stores are full" {
			t.Error(err)
		}
	})
}
