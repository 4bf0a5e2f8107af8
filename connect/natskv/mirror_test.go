package natskv_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/natskv"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// The mirror of a bucket's table equals a plain map after kills of all tasks, and no key goes back on the way.
func TestCopyUnderKills(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	s := newSite(t, jetstream.KeyValueConfig{})
	s.put(s.out, "foreign:x")
	watcher := must.Get(s.out.Watch(s.ctx, "k.*", jetstream.IgnoreDeletes(), jetstream.UpdatesOnly()))
	defer func() { _ = watcher.Stop() }()
	s.start(copying{}, askback.WithSnapshotEvery(time.Duration(1+chance.IntN(2000))*time.Millisecond))
	c := <-s.control
	tasks := c.Plan().Tasks

	want, latest, n := map[string]string{"foreign": "x"}, map[string]int{}, 0
	change := func() {
		for range 1 + chance.IntN(15) {
			key := fmt.Sprint("k.", chance.IntN(12))
			if n++; chance.IntN(3) == 0 {
				must.Do(t, s.in.Delete(s.ctx, key))
				delete(want, key)
			} else {
				want[key] = strconv.Itoa(n)
				s.put(s.in, key+":"+want[key])
			}
		}
	}
	for round := range 2 * len(tasks) {
		change()
		s.await("a kill", func() bool { return c.Kill(tasks[round%len(tasks)].Alias) })
		c.Kill(tasks[chance.IntN(len(tasks))].Alias)
		change()
		s.await(want, func() bool { return maps.Equal(s.mirrored(), want) })
		for len(watcher.Updates()) > 0 {
			entry := <-watcher.Updates()
			value := must.Get(strconv.Atoi(string(entry.Value())))
			if value <= latest[entry.Key()] {
				t.Fatalf("key %s has gone from %d to %d", entry.Key(), latest[entry.Key()], value)
			}
			latest[entry.Key()] = value
		}
	}
}

func TestMirrorRepairsBucket(t *testing.T) {
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{})
	s.put(s.in, "a:1", "b:2")
	s.start(copying{})
	s.expect("a:1", "b:2")
	must.Do(t, s.out.Delete(s.ctx, "a"))
	s.expect("a:1", "b:2")
	s.recreate("out")
	s.expect("a:1", "b:2")
	s.down()
	s.up()
	s.put(s.in, "c:3")
	s.expect("a:1", "b:2", "c:3")
}

func TestFreshRunDeletesOnlyItsOwnKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{})
	s.put(s.in, "a:1", "stale:2", "taken:3")
	s.start(copying{})
	s.expect("a:1", "stale:2", "taken:3")
	s.stop()
	s.put(s.out, "taken:x", "foreign:y")
	s.dir = t.TempDir()
	s.start(copying{filters: []string{"a"}})
	s.expect("a:1", "taken:x", "foreign:y")
}

// The bucket has keys that the savepoint does not know of, with later serials than the job's.
func TestMirrorGoesBackWithItsJob(t *testing.T) {
	suite.System(t) // it takes as long as the mirror holds writes back
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{})
	s.put(s.in, "a:1")
	var job askback.Job
	s.start(copying{}, askback.WithJob(&job))
	s.expect("a:1")
	savepoint := filepath.Join(t.TempDir(), "savepoint")
	must.Do(t, job.Savepoint(s.ctx, savepoint))
	for i := range 20 {
		s.put(s.in, fmt.Sprint("a:", i), fmt.Sprint("later:", i))
		s.expect(fmt.Sprint("a:", i), fmt.Sprint("later:", i))
	}
	s.stop()
	s.recreate("in")
	s.put(s.in, "a:1")
	s.dir = t.TempDir()
	s.start(copying{}, askback.WithSavepoint(savepoint))
	s.expect("a:1")
}

func TestForeignValueFailsUntilTakeOver(t *testing.T) {
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{})
	s.put(s.in, "a:1")
	s.put(s.out, "a:x", "b:y")
	s.start(copying{})
	s.awaitText("failed:")
	s.awaitText("natskv.TakeOver")
	s.expect("a:x", "b:y")
	s.stop()
	s.start(copying{options: []natskv.MirrorOption{natskv.TakeOver}})
	s.expect("a:1", "b:y")
}

func TestInvalidKeyIsABadRow(t *testing.T) {
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{})
	s.put(s.in, "a:1", "b_:2")
	s.start(copying{key: func(r row) string { return strings.ReplaceAll(r.Key, "_", ".*") }})
	s.awaitText("the key of a row is invalid")
	must.Do(t, s.in.Delete(s.ctx, "b_"))
	s.expect("a:1")
}

func TestUnfitBucketFails(t *testing.T) {
	t.Parallel()
	for want, config := range map[string]jetstream.KeyValueConfig{
		"it has a TTL":   {Bucket: "out", TTL: time.Hour},
		"max_value_size": {Bucket: "out", MaxValueSize: 10},
	} {
		s := newSite(t, jetstream.KeyValueConfig{})
		must.Get(s.js.UpdateKeyValue(s.ctx, config))
		s.put(s.in, "a:1")
		s.start(copying{})
		s.awaitText("failed:")
		s.awaitText(want)
	}
}

func TestBoundedJobLeavesItsRows(t *testing.T) {
	t.Parallel()
	s := newSite(t, jetstream.KeyValueConfig{})
	for _, rows := range [][]row{{{"a", 1}, {"b", 2}}, {{"b", 3}}} {
		top := stream.New("load")
		loaded := table.Load(stream.From(top, "in", stream.Slice(rows...)), "rows", natskv.KeyOf[int])
		table.To(loaded, "out", natskv.Mirror(natskv.Bucket{Conn: s.nc, Name: "out"}, valueOnly, natskv.KeyOf))
		must.Get(askback.Run(s.ctx, top))
	}
	if got := s.mirrored(); !maps.Equal(got, map[string]string{"b": "3"}) {
		t.Errorf("the bucket has %v", got)
	}
}

// Each record is a row of its own. The suite expects a second job to add records, and a mirror writes no value that
// the bucket has. So each run adds a mark of its own to the values.
func TestMirrorConformance(t *testing.T) {
	suite.System(t)
	connecttest.Sink[table.Write[string]]{
		New: newOutside,
		Open: func(t *testing.T, url string) stream.Sink[table.Write[string]] {
			mark := rand.Uint64()
			marked := format.Func(nil, func(dst []byte, record string) ([]byte, error) {
				return fmt.Append(dst, record, " ", mark), nil
			})
			return natskv.Mirror(natskv.Bucket{Conn: dial(t, url), Name: "out"}, marked, strings.Clone)
		},
		Value: func(record string) table.Write[string] {
			return table.Write[string]{Op: table.Insert, Key: []byte(record), Row: record}
		},
		AtLeastOnce: true,
		NoPosition:  true,
		Skip:        map[string]string{"tasks": "one task gets all writes of a mirror"},
	}.Test(t)
}

func newOutside(t *testing.T) connecttest.Outside {
	s := newSite(t, jetstream.KeyValueConfig{})
	var read []string
	var last uint64
	return connecttest.Outside{
		Address: s.server.ClientURL(),
		Read: func() []string {
			out := jsapi.Stream{Conn: s.nc, Name: "KV_out"}
			query := jsapi.Query{Seq: last + 1, NextFor: "$KV.out.*", Batch: 1 << 14}
			for m := range out.Batch(context.Background(), query, time.Minute) {
				if m.Seq != 0 {
					record, _, _ := strings.Cut(string(m.Data), " ")
					read, last = append(read, record), m.Seq
				}
			}
			return read
		},
		Down:     s.down,
		Up:       s.up,
		BadLogin: func() (address, secret string) { return badLogin(t) },
		Damage:   map[string]func(){"removed": func() { must.Do(t, s.js.DeleteKeyValue(s.ctx, "out")) }},
	}
}

func TestReplicatedBucketsOutlastTheirLeaders(t *testing.T) {
	suite.System(t)
	t.Parallel()
	servers := natstest.ServeThree(t)
	s := &site{t: t, ctx: t.Context(), dir: t.TempDir(), nc: dial(t, servers.URLs(0))}
	s.js = must.Get(jetstream.New(s.nc, jetstream.WithDefaultTimeout(2*time.Second)))
	insist := func(what string, try func() error) {
		if !suite.Eventually(50*time.Millisecond, func() bool { return try() == nil }) {
			t.Fatal("cannot ", what, ": ", try())
		}
	}
	for name, bucket := range map[string]*jetstream.KeyValue{"in": &s.in, "out": &s.out} {
		insist("create a bucket", func() (err error) {
			*bucket, err = s.js.CreateKeyValue(s.ctx, jetstream.KeyValueConfig{Bucket: name, Replicas: 3})
			return err
		})
	}
	s.start(copying{})
	for round, stream := range []string{"KV_in", "KV_out"} {
		leader := servers.Leader(stream)
		for i := range 100 {
			if i == 50 {
				servers.Stop(leader)
			}
			insist("put", func() error {
				_, err := s.in.PutString(s.ctx, fmt.Sprint(i%10), fmt.Sprint(100*round+i))
				return err
			})
		}
		for key := range 10 {
			insist("find the last value in the mirror", func() error {
				entry, err := s.out.Get(s.ctx, fmt.Sprint(key))
				if err == nil && string(entry.Value()) != fmt.Sprint(100*round+90+key) {
					err = fmt.Errorf("key %d has %s\n%s", key, entry.Value(), s.logged())
				}
				return err
			})
		}
		servers.Start(leader)
	}
}
