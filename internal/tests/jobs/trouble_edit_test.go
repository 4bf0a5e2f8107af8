package jobs

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

type stateEntries = iter.Seq2[askback.StateEntry, error]

func jsonEntries(lines ...string) stateEntries {
	return func(yield func(askback.StateEntry, error) bool) {
		for _, line := range lines {
			var e askback.StateEntry
			if err := json.Unmarshal([]byte(line), &e); !yield(e, err) {
				return
			}
		}
	}
}

// parting returns a file with the savepoint that the last run has left.
func (j *job) parting() string {
	file, dir := filepath.Join(j.TempDir(), "saved"), must.Get(jobdir.Open(j.Context(), j.dir))
	defer dir.Close()
	must.Get(dir.Save(j.Context(), savepoint.File(file)))
	return file
}

// anewFrom gives the job another directory, and returns the option to begin from a file.
func (j *job) anewFrom(file string) askback.Option {
	j.dir = j.TempDir()
	return askback.WithSavepoint(file)
}

// edited returns the option to begin from an edited copy of a file.
func (j *job) edited(file string, edits ...askback.StateEdit) askback.Option {
	j.Helper()
	to := filepath.Join(j.TempDir(), "edited")
	must.Do(j, askback.EditSavepoint(j.Context(), file, to, edits...))
	return j.anewFrom(to)
}

func TestEditCounts(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(bolts(j, 1, 2, "shop"))
	j.must(bolts(j, 2, 3, "shop"), j.edited(j.parting(), askback.StateEdit{Step: "count", DeleteKeys: []string{"s0", "s1"},
		Delete: jsonEntries(`{"key":"s2"}`), Load: jsonEntries(`{"key":"s1","value":10}`, `{"key":"s3","value":30}`)}))
	j.want(append(eight("s%d 2")[4:], "s0 1", "s1 11", "s2 1", "s3 31")...)
}

func TestDeleteKeyTakesCompositeEntries(t *testing.T) {
	t.Parallel()
	for _, program := range []func(j *job, rounds, tasks int) *stream.Topology{
		func(j *job, rounds, tasks int) *stream.Topology { return countedBy(j, rounds, tasks, shopAndItem) },
		func(j *job, rounds, tasks int) *stream.Topology {
			top, key := stream.New("job"), func(s sale) sale { return sale{Shop: s.Shop, Item: s.Item} }
			to(j, keep(stream.KeyBy(from(j, top, "in", round(rounds)...), sale.shop), 0, countUnder(key)).Parallel(tasks))
			return top
		},
	} {
		j := newJob(t)
		j.must(program(j, 1, 2))
		j.must(program(j, 2, 3), j.edited(j.parting(), askback.StateEdit{Step: "keep", DeleteKeys: []string{"s0"}}))
		j.want(append(eight("s%d 2")[1:], "s0 1")...)
	}
	j := newJob(t)
	j.must(bolts(j, 1, 2, "shop", "item"))
	j.must(bolts(j, 2, 3, "shop", "item"), j.edited(j.parting(), askback.StateEdit{Step: "count", DeleteKeys: []string{`["s0","tea"]`}}))
	j.want(append(eight("s%d 2")[1:], "s0 1")...)
}

// What one job shows loads into another, which has had no input and has other tasks.
func TestLoadIntoAnotherJob(t *testing.T) {
	t.Parallel()
	for want, program := range map[string]func(j *job, rounds, tasks int) *stream.Topology{
		"s%d 3": func(j *job, rounds, tasks int) *stream.Topology { return countedBy(j, rounds, tasks, shopAndItem) },
		"s%d 3 of 7": func(j *job, rounds, tasks int) *stream.Topology {
			return withRules(j, rounds, rounds/2, tasks, putRule, getRule)
		},
		"{s%d 3}": func(j *job, rounds, tasks int) *stream.Topology {
			top := stream.New("job")
			ones := stream.KeyBy(from(j, top, "in", round(rounds)...), sale.shop).Running()
			to(j, stream.Aggregate(ones, "keep", func(n *int16, _ sale) { *n++ }).Parallel(tasks))
			return top
		},
	} {
		first, j := newJob(t), newJob(t)
		first.must(program(first, 2, 2))
		j.must(program(j, 0, 3))
		j.must(program(j, 1, 4), j.edited(j.parting(), askback.StateEdit{Step: "keep", Load: askback.SavedState(t.Context(), first.parting(), "keep")}))
		j.want(eight(want)...)
	}
}

type richValue struct {
	At, Zoned time.Time
	By        map[int32][]float32
	Host      netip.Addr
	ID        [2]byte
	Raw       []byte
	Any       any
}

type flatValue struct {
	N     []struct{ A uint8 }
	F     float32
	On    bool
	Text  string
	Bytes []byte
}

func TestLoadValues(t *testing.T) {
	t.Parallel()
	load := func(value string) askback.StateEdit {
		return askback.StateEdit{Step: "keep", Load: jsonEntries(`{"key":"","value":` + value + `}`)}
	}
	j := newJob(t)
	j.must(typed(j, false, 1, func(*flatValue) {}))
	j.must(typed[flatValue](j, false, 2, nil), j.edited(j.parting(), load(`{"N":[{"A":200},{}],"F":1.5,"On":true,"Text":"0x01","Bytes":"0x01"}`)))
	j.want("{N:[{A:200} {A:0}] F:1.5 On:true Text:0x01 Bytes:[1]}")

	j = newJob(t)
	j.must(typed(j, false, 1, func(v *richValue) { v.Zoned, v.Any = zero.In(time.FixedZone("X", 3600)), time.Second.Seconds() }))
	file := j.parting()
	var value map[string]any
	for e, err := range askback.SavedState(t.Context(), file, "keep") {
		must.Do(t, errors.Join(err, json.Unmarshal(e.Value, &value)))
	}
	must.Do(t, json.Unmarshal([]byte(`{"At":"2026-01-02T01:00:00+01:00","By":{"-1":[0.1,"NaN"]},"Host":"0x7f000001","ID":[1,2],"Raw":"a"}`), &value))
	j.must(typed[richValue](j, false, 2, nil), j.edited(file, load(string(must.Get(json.Marshal(value))))))
	j.want("{At:2026-01-02 00:00:00 +0000 UTC Zoned:2026-01-01 01:00:00 +0100 X By:map[-1:[0.1 NaN]] Host:127.0.0.1 ID:[1 2] Raw:[97] Any:1}")

	for want, edit := range map[string]askback.StateEdit{
		"value.ID[1]: want uint8, got 256": load(`{"Host":"","ID":[1,256]}`),
		`no field "Hots"`:                  load(`{"Host":"","Hots":1}`),
		"value.Any: only the program":      load(`{"Host":"","Any":2}`),
		"value is missing":                 {Step: "keep", Load: jsonEntries(`{"key":"a"}`)},
		"key is missing":                   {Step: "keep", Load: jsonEntries(`{"value":{}}`)},
		"entry 1 to load has the same key": {Step: "keep", Load: jsonEntries(`{"key":"a","value":{"Host":""}}`, `{"key":"a","value":{}}`)},
		"holds nothing":                    {Step: "keep", DeleteKeys: []string{"a"}},
		`no state "t"`:                     {Step: "keep", State: "t", Clear: true},
		"keeps no state":                   {Step: "out", Clear: true},
		`no step "kept"`:                   {Step: "kept", Clear: true},
	} {
		err := askback.EditSavepoint(t.Context(), file, file+"-new", edit)
		if _, there := os.Stat(file + "-new"); err == nil || !strings.Contains(err.Error(), want) || !errors.Is(there, fs.ErrNotExist) {
			t.Fatalf("%v, want %q and no file", err, want)
		}
	}
}

func TestDeleteSharedEntry(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	key := func(s sale) string {
		if s.Sec < 8 {
			return "total"
		}
		return s.Shop
	}
	j.must(countedBy(j, 2, 1, key))
	j.undivided(countedBy(j, 3, 2, key), "askback edit")
	j.must(countedBy(j, 3, 2, key), j.edited(j.parting(), askback.StateEdit{Step: "keep", DeleteKeys: []string{"total"}}))
	j.want(eight("s%d 2")...)
}

// A releasedStep has the entries of one task as release 0.2 wrote them.
type releasedStep struct{ scope savepoint.Scope }

func (releasedStep) Add(func(int, *savepoint.Entry)) error { return nil }
func (r releasedStep) Table(t *savepoint.Table, _ bool)    { t.Scope, t.Use = r.scope, 0 }
func (r releasedStep) Entry(_ int, e *savepoint.Entry) (bool, error) {
	if e.Scope, e.Claim, e.Hash = r.scope, 0, tuple.Hash(e.Key); r.scope == savepoint.OfTask {
		e.Hash = savepoint.TaskHash(0, 1)
	}
	return true, nil
}

func (j *job) asReleased(step string, scope savepoint.Scope) string {
	file := j.parting()
	must.Get(savepoint.File(file+"-released").Write(j.Context(),
		savepoint.Rewrite{From: savepoint.File(file), ID: "released", Editors: map[string]savepoint.Editor{step: releasedStep{scope}}}))
	return file + "-released"
}

func TestGroupsForEntriesOfARelease(t *testing.T) {
	t.Parallel()
	for group, by := range map[string][]string{"%s": {"shop"}, `[%s,"tea"]`: {"shop", "item"}} {
		j := newJob(t)
		j.must(bolts(j, 1, 1, by...))
		file := j.asReleased("count", savepoint.OfTask)
		j.undivided(bolts(j, 2, 3, by...), "askback edit", j.anewFrom(file))
		j.must(bolts(j, 1, 1, by...), j.anewFrom(file))
		j.undivided(bolts(j, 2, 3, by...), "grouping key is unknown")
		j.must(bolts(j, 2, 3, by...), j.edited(file, askback.StateEdit{Step: "count", Load: func(yield func(askback.StateEntry, error) bool) {
			askback.SavedState(t.Context(), file, "count")(func(e askback.StateEntry, err error) bool {
				e.Group = fmt.Appendf(nil, group, e.Key)
				return yield(e, err)
			})
		}}))
		j.want(eight("s%d 2")...)
	}
}

// A Process of release 0.2 is rescaled as it was there. If that was wrong, no result shows it.
func TestGuessForEntriesOfARelease(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(countedBy(j, 1, 1, sale.shop))
	j.must(countedBy(j, 2, 3, sale.shop), j.anewFrom(j.asReleased("keep", savepoint.OfKey)))
	j.want(eight("s%d 2")...)

	j = newJob(t)
	j.must(countedBy(j, 1, 1, shopAndItem))
	j.must(countedBy(j, 1, 3, shopAndItem), j.anewFrom(j.asReleased("keep", savepoint.OfKey)))
	j.mustFail(countedBy(j, 2, 3, shopAndItem), "give the step one task")
	lines := j.lines
	j.must(countedBy(j, 2, 1, shopAndItem))
	j.lines = slices.Compact(slices.Sorted(slices.Values(append(lines, j.lines...))))
	j.want(eight("s%d 2")...)
}

// The state of a key has failed the job. Its tuple waits in the savepoint while that state is mended.
func TestEditKeepsTuplesInFlight(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(n int) *stream.Topology {
		return typed(j, false, n, func(v *int64) { *v = 6 / (6 - *v) * 6 })
	}
	j.must(program(1))
	j.mustFail(program(2), "divide by zero")
	file := j.parting()
	if n := must.Get(savepoint.File(file).Check(t.Context())).InFlight(); n != 1 {
		t.Fatalf("%d tuples are in flight", n)
	}
	j.mustFail(program(2), "repair the program, or give the step Drop", j.anewFrom(file))
	j.must(typed[int64](j, false, 2, nil), askback.WithSavepoint(file))
	j.want("6")
	j.must(program(2), j.edited(file, askback.StateEdit{Step: "keep", Load: jsonEntries(`{"key":"","value":3}`)}))
	j.want("12")
}

// The copy has another id, and the sinks go on from it all the same.
func TestEditKeepsSinksExact(t *testing.T) {
	t.Parallel()
	j, out := newJob(t), t.TempDir()
	j.mustFail(till{fails: "keep", chains: 2}.program(j, out), "a bad sale")
	file := j.parting()
	j.must(till{chains: 3}.program(j, out), j.edited(file, askback.StateEdit{Step: "keep", Clear: true, Load: askback.SavedState(t.Context(), file, "keep")}))
	j.wantFiles(out, till{}.sequential())
}

func TestMoveASource(t *testing.T) {
	t.Parallel()
	broker := kafkatest.Fake(t, kafkatest.Options{})
	topic := broker.Topic(1)
	nc, js := natstest.MakeStream(t, serveJetStream(t, 1<<30), "s")
	defer nc.Close()
	for n := range 4 {
		broker.Produce(&kgo.Record{Topic: topic, Value: fmt.Append(nil, n)})
		must.Get(js.Publish(t.Context(), "s", fmt.Append(nil, n)))
	}
	for position, source := range map[string]stream.Source[int64]{
		`"key":"` + topic + `/0","value":{"offset":2}`: kafka.Source(kafka.Config{Brokers: []string{broker.Addr}}, format.JSON[int64](), topic),
		`"value":{"next_sequence":3}`:                  jetstream.Read(jetstream.Messages(nc, "s"), format.JSON[int64]()),
		`"value":"0x0000000000000002"`:                 feed[int64]{values: []int64{0, 1, 2, 3}, read: new(atomic.Bool)},
		`"key":"task 0","value":{"next":2}`:            stream.Generate(4, func(n int64) int64 { return n }),
	} {
		j := newJob(t)
		reads := func(want string, more ...askback.Option) {
			top := stream.New("job")
			to(j, stream.Merge(stream.From(top, "in", source), from[int64](j, top, "endless")))
			j.until = func() bool { return j.written() >= len(want) }
			j.must(top, more...)
			j.want(strings.Split(want, "")...)
		}
		reads("0123")
		file := j.parting()
		if askback.EditSavepoint(t.Context(), file, file+"-new", askback.StateEdit{Step: "in", Load: jsonEntries(`{"value":{"ofset":1}}`)}) == nil {
			t.Errorf("%s: a wrong member is accepted", position)
		}
		reads("23", j.edited(file, askback.StateEdit{Step: "in", Load: jsonEntries("{" + position + "}")}))
		reads("0123", j.edited(file, askback.StateEdit{Step: "in", Clear: true}))
	}
}
