package nimbus_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/upgrade"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// record0 is a record as commit 3665355 encodes it, with a place for its status.
const record0 = `{"instance":"words-0a1b2c3d","spec":{"name":"words","plan":"0","strategy":"backtrack",
"settings":{"Self":{"Operator":"","Index":0},"Incarnation":0,"Plan":0,"Inputs":null,"Outputs":null,
"Spout":false,"Timers":false,"Pessimism":0,"Window":0,"SoftBound":0,"HardBound":0,"SnapshotEvery":0,
"RetryEvery":0,"RetryMax":0,"AckWindow":0,"MarkEvery":0,"MarkMax":0,"MaxPending":0,"MessageTimeout":0},
"operators":null,"edges":null},"artefact":{"sha256":"","size":0,"signer":"","signature":null},
"durability":"","workers":0,"submitted":"0001-01-01T00:00:00Z","status":%q,
"since":"0001-01-01T00:00:00Z","epoch":0}`

func TestBucketsOfOtherFormats(t *testing.T) {
	next := fmt.Sprint(stored.Format + 1)
	newer := func(c *jetstream.StreamConfig) { c.Metadata = map[string]string{stored.Key: next} }
	format0 := func(c *jetstream.StreamConfig) {
		c.Description, c.Metadata, c.MaxBytes = "Askback: topologies, supervisors, and who leads", nil, -1
	}
	record1 := `{"instance":"words-0a1b2c3d","status":"active","spec":{"name":"words","settings":{"soft_bound_bytes":1}}}`
	for name, c := range map[string]struct {
		bucket  func(*jetstream.StreamConfig)
		record  string
		want    error // nil: it leads
		says    string
		touched bool // it has taken the lease
	}{
		"newer bucket":       {newer, record1, stored.ErrNewer, "format " + next, false},
		"newer record":       {func(*jetstream.StreamConfig) {}, `{"format":` + next + `}`, stored.ErrNewer, "topology.words", true},
		"format 0":           {format0, fmt.Sprintf(record0, "active"), upgrade.ErrCluster0, "topology words", false},
		"format 0 completed": {format0, fmt.Sprintf(record0, "completed"), nil, "", true},
		"taken over by 0.1":  {format0, record1, nil, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			natstest.Bubble(t, func(t *testing.T) {
				s, ctx := newSite(t), t.Context()
				js := must.Get(jetstream.New(s.nc))
				bucket := must.Get(js.Stream(ctx, "KV_"+s.p.Bucket()))
				config := bucket.CachedInfo().Config
				c.bucket(&config)
				must.Get(js.UpdateStream(ctx, config))
				must.Get(js.Publish(ctx, "$KV."+s.p.Bucket()+".topology.words", []byte(c.record)))
				before := *must.Get(bucket.Info(ctx))

				running, stop := context.WithTimeout(ctx, 5*time.Second) // of the bubble's clock
				defer stop()
				err := must.Get(nimbus.New(nimbus.Config{Connection: s.connection(), Name: "a"})).Run(running)
				if !errors.Is(err, c.want) || !strings.Contains(fmt.Sprint(err), c.says) || errors.Is(err, natscluster.ErrDamaged) {
					t.Errorf("Run: %v; want %v with %q", err, c.want, c.says)
				}
				after := must.Get(bucket.Info(ctx))
				same := after.State.LastSeq == before.State.LastSeq && reflect.DeepEqual(after.Config, before.Config)
				if same == c.touched {
					t.Errorf("the bucket was %+v, and is %+v", before, after)
				}
			})
		})
	}
}

// During an upgrade a nimbus may stand by while a later release stamps the bucket.
func TestBucketStampedWhileStandingBy(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s, ctx := newSite(t), t.Context()
		leader := must.Get(natscluster.NewCandidate(s.nc, s.p, "later", time.Second).Campaign(ctx))
		running, stop := context.WithTimeout(ctx, time.Minute)
		defer stop()
		n := must.Get(nimbus.New(nimbus.Config{Connection: s.connection(), Name: "a"}))
		ended := make(chan error, 1)
		go func() { ended <- n.Run(running) }()
		time.Sleep(5 * time.Second) // of the bubble's clock: it stands by

		js := must.Get(jetstream.New(s.nc))
		config := must.Get(js.Stream(ctx, "KV_"+s.p.Bucket())).CachedInfo().Config
		config.Metadata[stored.Key] = fmt.Sprint(stored.Format + 1)
		must.Get(js.UpdateStream(ctx, config))
		must.Do(t, leader.Close())
		if err := <-ended; !errors.Is(err, stored.ErrNewer) {
			t.Errorf("Run: %v", err)
		}
	})
}

// Nimbus stamps what an older format has stored, and a job of that format waits for a program of this runtime.
func TestOlderStoreIsUpgraded(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s, ctx := newSite(t), t.Context()
		js := must.Get(jetstream.New(s.nc))
		const instance = "words-0a1b2c3d"
		log := must.Get(natslog.Open(ctx, s.nc, natslog.Options{Prefix: string(s.p), Topology: instance}))
		streams := []string{"KV_" + s.p.Bucket(), "OBJ_" + s.p.Artefacts(), s.p.Events(), log.Stream()}
		for _, name := range streams {
			config := must.Get(js.Stream(ctx, name)).CachedInfo().Config
			config.Metadata[stored.Key] = "6"
			must.Get(js.UpdateStream(ctx, config))
		}
		q := s.request("words", "rebuilt")
		q.Spec.Versions = []cluster.Version{{Format: stored.Format}, {Format: 8}}
		old := cluster.Record{Instance: instance, Spec: q.Spec, Status: cluster.Active, Workers: 1, Durability: "process"}
		old.Spec.Runtime = ""
		text := strings.Replace(string(must.Get(json.Marshal(old))), "{", `{"format":6,"rescale":{"since":null},`, 1)
		key := "$KV." + s.p.Bucket() + ".topology.words"
		must.Get(js.Publish(ctx, key, []byte(text)))

		s.nimbus("n-1", unhurried)
		s.until("the record is written again", func() bool {
			text = string(must.Get(must.Get(js.Stream(ctx, streams[0])).GetLastMsgForSubject(ctx, key)).Data)
			return strings.Contains(text, fmt.Sprint(`"format":`, stored.Format, "}"))
		})
		if d := must.Get(s.describe("words")); d.Record.Status != cluster.Waiting || strings.Contains(text, "rescale") {
			t.Errorf("it is %s, and stored as %s", d.Record.Status, text)
		}
		q.Resume = true
		if r := must.Get(ask[cluster.Record](s, cluster.Operate, cluster.VerbSubmit, q)); r.Written.Format != 8 {
			t.Errorf("its log has the rules of %+v", r.Written)
		}
		for _, name := range streams {
			stamp := must.Get(js.Stream(ctx, name)).CachedInfo().Config.Metadata[stored.Key]
			if stored.FormatOf(stamp) != stored.Format {
				t.Errorf("stream %s has the stamp %q", name, stamp)
			}
		}
	})
}

func TestOtherRuntimesAreRefused(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		s.nimbus("n-1", unhurried)
		s.untilLeads("n-1")
		s.submit("words")
		kill := s.p.API(cluster.Operate, cluster.VerbKill)
		err := natscluster.ReplyError(must.Get(s.nc.Request(kill, []byte(`{"name":"words"}`), timeout)))
		want := `this command has runtime "1", and nimbus has "` + cluster.Runtime + `": use the same release`
		if _, gone := s.describe("words"); !strings.Contains(fmt.Sprint(err), want) || gone != nil {
			t.Errorf("a command that names no runtime: %v; its topology: %v", err, gone)
		}

		// The supervisor has joined an earlier nimbus, and still runs.
		host := cluster.Host{Name: "a", Slots: 2, Runtime: cluster.Runtime}
		must.Get(natscluster.Request[cluster.JoinReply](t.Context(), s.nc, s.p.HostAPI("a", cluster.VerbJoin), host))
		state := func(runtime string) string {
			say(s.nc, s.p.HostHeartbeat("a"), cluster.HostHeartbeat{Name: "a", Runtime: runtime})
			synctest.Wait()
			return s.untilLeads("n-1").Hosts[0].State
		}
		if other, same := state("1"), state(cluster.Runtime); other != "silent" || same != "up" {
			t.Errorf("a supervisor is %s with another runtime, and %s with the same", other, same)
		}
	})
}
