package client

import (
	"context"
	"encoding/json"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/testkit/natstest"
)

// A tap asks the workers that run both ends of its route, again and again, and says once that one does not answer.
func TestTapRenewsMirrors(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := standin.StartInProcess(t)
		s.Answer("askback.api.view.describe", standin.Description())
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		var asked atomic.Int32
		s.Handle("askback.api.operate.mirror", func(m *nats.Msg) {
			var q cluster.MirrorRequest
			if err := json.Unmarshal(m.Data, &q); err != nil || q.Name != "words" || q.Task.String() != "split.1" || q.To != "count" {
				t.Errorf("the request is %s", m.Data)
			}
			if asked.Add(1) == 3 {
				stop()
			}
			_ = m.RespondMsg(standin.Reply(m, &cluster.RequestError{Code: cluster.CodeInternal, Text: "the worker does not answer"}))
		})
		var notes []string
		q := TapQuery{Topology: "words", Route: Route{from: "split", to: "count", source: -1, target: 2}, OnPartial: func(err error) { notes = append(notes, err.Error()) }}
		if _, err := dial(t, s, nil).Tap(ctx, q, func([]byte) error { return nil }); err != nil {
			t.Fatal(err)
		}
		if asked.Load() < 3 || len(notes) != 1 || !strings.Contains(notes[0], "may be missing") || !strings.Contains(notes[0], "does not answer") {
			t.Errorf("%d requests, and the notes %q", asked.Load(), notes)
		}
	})
}

// Nimbus learns of a tap only by its requests, so one that needs no mirror asks too. It does not mind the answer.
func TestTapAsksWithoutNeed(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s, d := standin.StartInProcess(t), standin.Description()
		for i := range d.Workers {
			d.Workers[i].Tasks = nil
		}
		s.Answer("askback.api.view.describe", d)
		var asked atomic.Bool
		s.Handle("askback.api.operate.mirror", func(m *nats.Msg) {
			asked.Store(true)
			_ = m.RespondMsg(standin.Reply(m, &cluster.RequestError{Code: cluster.CodeInternal, Text: "no answer"}))
		})
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		q := TapQuery{Topology: "words", Route: Route{from: "split", to: "count", source: -1, target: -1}}
		q.OnListening = func(cluster.Instance) { stop() }
		q.OnPartial = func(err error) { t.Error(err) }
		if _, err := dial(t, s, nil).Tap(ctx, q, func([]byte) error { return nil }); err != nil || !asked.Load() {
			t.Errorf("asked: %v, with the error %v", asked.Load(), err)
		}
	})
}
