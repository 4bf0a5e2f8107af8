package auth_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
)

// elsewhere returns an instance whose workers have another account than those of words.
func elsewhere(t *testing.T) cluster.Instance {
	t.Helper()
	for range 1000 {
		if i := cluster.NewInstance("victim"); i.Account() != words.Account() {
			return i
		}
	}
	t.Fatal("all instances have one account")
	return ""
}

// A worker has the server push its log's records at another worker's subjects: at one of its own account they arrive, and at one of
// another topology's none does, so that it cannot be made a slow consumer.
func TestTopologiesAreApart(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1)
	nimbus := y.as(t, "nimbus")
	logOf(t, nimbus, words)
	evil := y.connect(t, y.worker(t, first, time.Hour, "e.0"))
	log := "askback." + string(words) + ".log.e.0"
	if _, err := evil.Request(log, []byte(strings.Repeat("x", 100<<10)), timeout); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		victim cluster.Instance
		reach  bool
	}{{elsewhere(t), false}, {other, true}} {
		slot := cluster.WorkerSlot{Instance: c.victim, Supervisor: "host-2"}
		victim := y.connect(t, y.worker(t, slot, time.Hour, "a.0"))
		var reached []*nats.Subscription
		subjects := []string{p.Worker(slot, cluster.VerbAssign), "askback." + string(c.victim) + ".data.b.0.a.0"}
		for _, subject := range []string{p.Worker(slot, "*"), "askback." + string(c.victim) + ".*.*.*.a.0"} {
			sub, err := victim.SubscribeSync(subject)
			if err != nil {
				t.Fatal(err)
			}
			reached = append(reached, sub)
		}
		if err := victim.FlushTimeout(timeout); err != nil {
			t.Fatal(err)
		}
		for range 20 {
			for _, subject := range subjects {
				if err := evil.PublishRequest("$JS.API.DIRECT.GET.askback-words-abcdefgh."+log, subject, nil); err != nil {
					t.Fatal(err)
				}
			}
		}
		// The answer to the last question shows that all have been answered.
		if _, err := evil.Request("$JS.API.DIRECT.GET.askback-words-abcdefgh."+log, nil, timeout); err != nil {
			t.Fatal(err)
		}
		if err := victim.FlushTimeout(timeout); err != nil {
			t.Fatal(err)
		}
		for n, sub := range reached {
			patience := time.Second
			if c.reach {
				patience = timeout
			}
			if _, err := sub.NextMsg(patience); (err == nil) != c.reach {
				t.Errorf("%s of account %d, attacked from account %d: reached %v, want %v", subjects[n], c.victim.Account(), words.Account(), err == nil, c.reach)
			}
		}
		if c.reach {
			continue
		}
		// It works for those that may: the supervisor's order and tuples of its own topology.
		mate := y.connect(t, y.worker(t, cluster.WorkerSlot{Instance: c.victim, Supervisor: "host-1"}, time.Hour, "b.0"))
		host := y.as(t, "supervisor-host-2")
		for n, from := range []*client{host, mate} {
			if err := from.Publish(subjects[n], []byte("fine")); err != nil {
				t.Fatal(err)
			}
			if m, err := reached[n].NextMsg(timeout); err != nil || string(m.Data) != "fine" {
				t.Errorf("%s: %v, %v", subjects[n], m, err)
			}
		}
	}
}
