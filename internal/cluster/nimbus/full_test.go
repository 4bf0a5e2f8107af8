package nimbus_test

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// smallStore is the room of the server's store in the tests of this file, in bytes.
const smallStore = 320 << 20

// filledStore is the room in tests that fill all of it.
var filledStore = nightly.Pick[int64](128<<20, smallStore)

// fill publishes to a stream until the server refuses that, and returns the refusal.
func (s *site) fill(subject string) string {
	s.Helper()
	chunk := make([]byte, 512<<10)
	for range 2 * smallStore / len(chunk) {
		var reply *nats.Msg
		s.until("the stream answers", func() bool {
			var err error
			reply, err = s.nc.Request(subject, chunk, 5*time.Second)
			return err == nil
		})
		var ack struct {
			Error *jetstream.APIError `json:"error"`
		}
		if err := json.Unmarshal(reply.Data, &ack); err != nil {
			s.Fatal(err)
		}
		if ack.Error != nil {
			return ack.Error.Description
		}
	}
	s.Fatalf("%s is not full after %d bytes", subject, 2*smallStore)
	return ""
}

// fillLog fills the log of a topology.
func (s *site) fillLog(r *cluster.Record) {
	s.Helper()
	s.Logf("the log is full: %s", s.fill(string(s.p)+"."+string(r.Instance)+".log.count.0"))
}

func (s *site) list() (cluster.ListReply, error) {
	s.Helper()
	return ask[cluster.ListReply](s, cluster.View, cluster.VerbList, nil)
}

// A nimbus does not lead with a bucket that would lose records, tells users why, and leads when that is corrected.
func TestBucketThatWouldLoseRecords(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		config := must.Get(s.jetStream().Stream(t.Context(), "KV_"+s.p.Bucket())).CachedInfo().Config
		config.MaxAge = time.Hour
		must.Get(s.jetStream().UpdateStream(t.Context(), config))
		s.nimbus("n-1", nil)
		s.until("users are told", func() bool {
			_, err := s.list()
			return err != nil && strings.Contains(err.Error(), "max_age is 1h")
		})
		config.MaxAge = 0
		must.Get(s.jetStream().UpdateStream(t.Context(), config))
		s.until("it leads", func() bool { _, err := s.list(); return err == nil })
	})
}

// Rows 27 and 28: a topology that fills its log takes no room from nimbus and from other topologies. It is named, and can be
// killed.
func TestFullLog(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSiteOf(t, smallStore)
		s.nimbus("n-1", nil)
		s.host("a")
		s.host("b")
		s.untilHosts(2)
		greedy := s.submit("greedy")
		s.fillLog(&greedy)
		other := s.submit("other")
		s.until("list names the full log", func() bool {
			l, err := s.list()
			return err == nil && len(l.Topologies) == 2 && l.Topologies[0].Log.Full() && !l.Topologies[1].Log.Full()
		})
		d, err := s.describe("greedy")
		if err != nil || !d.Log.Full() || d.Log.Bytes == 0 || d.Log.Bytes > d.Log.Limit {
			t.Errorf("described: %+v, %v", d.Log, err)
		}
		s.until("explain names it", func() bool {
			e, err := ask[cluster.ExplainReply](s, cluster.View, cluster.VerbExplain, cluster.ExplainRequest{Name: "greedy"})
			for _, event := range e.Events {
				if event.Kind == cluster.CheckpointError && strings.Contains(event.Text, "the task log is full") {
					return true
				}
			}
			return err != nil
		})
		if r, err := ask[cluster.Record](s, cluster.Operate, cluster.VerbTaskLog, cluster.TaskLogRequest{Name: "greedy", Size: 64 << 20}); err != nil || r.TaskLogSize != 64<<20 {
			t.Errorf("more room: %v", err)
		}
		s.until("it is full no more", func() bool {
			l, err := s.list()
			return err == nil && !l.Topologies[0].Log.Full() && l.Topologies[0].Log.Limit == 64<<20
		})
		if _, err := ask[cluster.Record](s, cluster.Operate, cluster.VerbTaskLog, cluster.TaskLogRequest{Name: "greedy", Size: 5}); code(err) != cluster.CodeBadRequest {
			t.Errorf("no room: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err = natscluster.Request[cluster.Record](ctx, s.nc, s.p.API(cluster.Operate, cluster.VerbTaskLog), cluster.TaskLogRequest{Name: "greedy", Size: 2 * smallStore})
		if code(err) != cluster.CodeUnavailable || !strings.Contains(err.Error(), "most is reserved by") {
			t.Errorf("more than there is: %v", err)
		}
		if _, err := ask[cluster.Record](s, cluster.Operate, cluster.VerbKill, cluster.KillRequest{Name: "greedy", Wait: 300 * time.Millisecond}); err != nil {
			t.Fatalf("kill: %v", err)
		}
		s.until("its log is gone", func() bool { return !s.logExists(greedy.Instance) })
		if !s.logExists(other.Instance) {
			t.Error("the other topology's log is gone")
		}
	})
}

// foreign makes a stream of others, without a limit, on the servers of a tag.
func (s *site) foreign(replicas int, tags ...string) jetstream.Stream {
	s.Helper()
	config := jetstream.StreamConfig{Name: "FOREIGN", Subjects: []string{"foreign"}, Discard: jetstream.DiscardNew, Replicas: replicas}
	if len(tags) > 0 {
		config.Placement = &jetstream.Placement{Tags: tags}
	}
	stream, err := s.jetStream().CreateStream(s.Context(), config)
	if err != nil {
		s.Fatal(err)
	}
	return stream
}

// Of three servers whose stores fill, one and then all, list shows which. The cluster decides as long as two have room, and
// goes on by itself when there is room again.
func TestFullServers(t *testing.T) {
	suite.System(t)
	if testing.Short() {
		t.Skip("starts three servers")
	}
	t.Parallel()
	s := newSiteOn(t, natstest.ServeThreeOf(t, filledStore))
	words := s.submit("words")
	one := s.foreign(1, "s1")
	s.fill("foreign")
	for _, verb := range []string{cluster.VerbDeactivate, cluster.VerbActivate} { // what is written now reaches two servers
		if _, err := ask[cluster.Record](s, cluster.Operate, verb, cluster.NameRequest{Name: "words"}); err != nil {
			t.Fatal(err)
		}
	}
	behind := func(of string) bool {
		l, err := s.list()
		return err == nil && slices.ContainsFunc(l.Store.Behind, func(text string) bool { return strings.Contains(text, "server "+of+" ") })
	}
	s.until("list shows the full server", func() bool { return behind("s1") })
	if err := s.jetStream().DeleteStream(t.Context(), one.CachedInfo().Config.Name); err != nil {
		t.Fatal(err)
	}
	s.until("it has caught up", func() bool {
		l, err := s.list()
		return err == nil && len(l.Store.Behind) == 0
	})
	s.foreign(3)
	s.fill("foreign")
	s.until("list reports the full stores", func() bool { // their streams have no leaders then
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := natscluster.Request[cluster.ListReply](ctx, s.nc, s.p.API(cluster.View, cluster.VerbList), nil)
		return code(err) == cluster.CodeUnavailable && strings.Contains(err.Error(), "stores are full")
	})
	if err := s.jetStream().DeleteStream(t.Context(), "FOREIGN"); err != nil {
		t.Fatal(err)
	}
	s.submit("last")
	if d, err := s.describe("words"); err != nil || d.Record.Instance != words.Instance {
		t.Errorf("words has become %s, %v", d.Record.Instance, err)
	}
}

// A server that others have filled takes no write of nimbus. It goes on leading, answers, reports the full store, and a
// kill makes room by deleting the log first.
func TestFullStore(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSiteOf(t, filledStore)
		s.nimbus("n-1", func(c *nimbus.Config) { c.Lease = 5 * time.Second })
		s.host("a")
		s.host("b")
		s.untilHosts(2)
		words := s.submit("words")
		if _, err := s.nc.Request(string(s.p)+"."+string(words.Instance)+".log.count.0", make([]byte, 600<<10), timeout); err != nil {
			t.Fatal(err)
		}
		s.foreign(1)
		s.fill("foreign")
		time.Sleep(6 * time.Second) // longer than the lease
		s.until("list reports the full store", func() bool {
			l, err := s.list()
			return err == nil && l.Epoch == 1 && strings.Contains(l.Store.Full, "FOREIGN")
		})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := natscluster.Request[cluster.Record](ctx, s.nc, s.p.API(cluster.Operate, cluster.VerbDeactivate), cluster.NameRequest{Name: "words"})
		if err == nil || !strings.Contains(err.Error(), "FOREIGN") {
			t.Errorf("deactivate on a full store: %v", err)
		}
		ctx, cancel = context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err = natscluster.Request[cluster.Record](ctx, s.nc, s.p.API(cluster.Operate, cluster.VerbSubmit), s.request("late", "late"))
		if err == nil || !strings.Contains(err.Error(), "is full") || len(s.logs()) != 1 {
			t.Errorf("submit to a full store: %v; the logs are %v", err, s.logs())
		}
		if _, err := ask[cluster.Record](s, cluster.Operate, cluster.VerbKill, cluster.KillRequest{Name: "words"}); err != nil {
			t.Fatalf("kill: %v", err)
		}
		s.until("it is gone", func() bool { _, err := s.describe("words"); return code(err) == cluster.CodeNotFound })
	})
}

// A nimbus goes on by itself when a full store has room again.
func TestFullStoreHeals(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSiteOf(t, filledStore)
		s.host("a")
		foreign := s.foreign(1)
		s.fill("foreign")
		s.nimbus("n-1", nil)
		time.Sleep(3 * time.Second)
		if err := foreign.Purge(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.untilHosts(1)
		s.submit("words")
	})
}

// A topology that has no room for its log is refused, and the refusal names the logs that take the room.
func TestNoRoomForLog(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSiteOf(t, smallStore)
		s.nimbus("n-1", func(c *nimbus.Config) { c.TaskLogSize = 100 << 20 })
		s.host("a")
		s.host("b")
		s.untilHosts(2)
		first := s.submit("first")
		stream, err := s.jetStream().Stream(t.Context(), natslog.StreamName(string(s.p), string(first.Instance)))
		if err != nil || stream.CachedInfo().Config.MaxBytes != 100<<20 {
			t.Fatalf("the log's stream: %v", err)
		}
		q := s.request("second", "n-second")
		q.TaskLogSize = 16 << 20
		if _, err := ask[cluster.Record](s, cluster.Operate, cluster.VerbSubmit, q); err != nil {
			t.Fatal(err)
		}
		q = s.request("third", "n-third")
		q.TaskLogSize = 300 << 20
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		_, err = natscluster.Request[cluster.Record](ctx, s.nc, s.p.API(cluster.Operate, cluster.VerbSubmit), q)
		if code(err) != cluster.CodeUnavailable || !strings.Contains(err.Error(), string(s.p)+"-"+string(first.Instance)+" 100 MiB") || !strings.Contains(err.Error(), "--task-log-size") {
			t.Errorf("a submission without room: %v", err)
		}
	})
}
