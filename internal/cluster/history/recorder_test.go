package history

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// A job is a topology in one worker, with a recorder. Each operator has one task.
type job struct {
	Recorder
	now time.Time
	d   cluster.Description
}

func newJob(operators ...cluster.Operator) *job {
	j := &job{now: time.Unix(1_800_000_000, 0)}
	j.d.Record.Spec = cluster.Spec{Name: "shop", Operators: operators}
	w := cluster.WorkerStatus{Heartbeat: &cluster.Heartbeat{}}
	for _, o := range operators {
		alias := msgid.Alias{Operator: o.Name}
		w.Tasks = append(w.Tasks, alias)
		w.Heartbeat.Tasks = append(w.Heartbeat.Tasks, status.Task{Alias: alias, State: status.Running})
	}
	j.d.Workers = []cluster.WorkerStatus{w}
	return j
}

func (j *job) task(i int) *status.Task { return &j.d.Workers[0].Heartbeat.Tasks[i] }

// beat lets an interval pass, and takes a sample of a fresh heartbeat.
func (j *job) beat() {
	j.d.Workers[0].LastHeartbeat = j.now.Add(Interval)
	j.keepSilent()
}

func (j *job) keepSilent() {
	j.now = j.now.Add(Interval)
	j.Add(j.now, &j.d)
}

func TestRatesAndLags(t *testing.T) {
	j := newJob(cluster.Operator{Name: "sum"}, cluster.Operator{Name: "in", Spout: true})
	sum, in := j.task(0), j.task(1)
	work := func(lag int64) {
		in.ProcessReadRecords += 870
		in.Emitted += 2600
		in.Lag = &lag
		sum.Consumed += 900
		sum.ConsumedMarks += 30
		j.beat()
	}
	work(5)
	work(6)
	j.keepSilent()
	in.ProcessReadRecords = 0 // another process
	work(7)
	work(8)
	j.d.Record.Instance = "upgraded"
	work(9)
	work(10)

	const none = cluster.Unsampled
	h := j.History()
	if want := []float32{none, 87, none, none, 87, none, 87}; !slices.Equal(h.Series[0].Rate, want) {
		t.Errorf("the source reads %v, want %v", h.Series[0].Rate, want)
	}
	if want := []int64{5, 6, none, 7, 8, 9, 10}; !slices.Equal(h.Series[0].Lag, want) {
		t.Errorf("the source lags by %v, want %v", h.Series[0].Lag, want)
	}
	if h.Series[1].Rate[1] != 87 || h.Series[1].Lag != nil {
		t.Errorf("the other operator has %+v, want a rate of 87 and no lag", h.Series[1])
	}
}

// The counts that a task reads from its log are no work of the last interval.
func TestRestoredCountsAreNoRate(t *testing.T) {
	j := newJob(cluster.Operator{Name: "sum"})
	j.task(0).State = status.Restoring
	j.beat()
	j.task(0).State, j.task(0).Consumed = status.Running, 1e9
	j.beat()
	if rates := j.History().Series[0].Rate; slices.Max(rates) != cluster.Unsampled {
		t.Errorf("the rates are %v", rates)
	}
}

func TestOperatorsComeAndGo(t *testing.T) {
	j := newJob(cluster.Operator{Name: "old"})
	j.beat()
	j.d.Record.Spec.Operators[0].Name = "new"
	j.beat()
	if h := j.History(); len(h.Series) != 1 || h.Series[0].Operator != "new" || len(h.Series[0].Rate) != len(h.At) {
		t.Errorf("after an upgrade: %+v", h)
	}
	j.d.Record.Spec.Name = "another"
	j.beat()
	if h := j.History(); len(h.At) != 1 {
		t.Errorf("another topology has %d samples", len(h.At))
	}
}

// Of a large topology the last hour is left, within the documented memory and one message of NATS.
func TestBounds(t *testing.T) {
	operators := []cluster.Operator{{Name: "sum"}}
	for i := range 2 * MaxOperators {
		operators = append(operators, cluster.Operator{Name: fmt.Sprint("in-", i), Spout: true})
	}
	j := newJob(operators...)
	for range 3 * maxSamples {
		for i := range operators {
			j.task(i).ProcessReadRecords += 1_234_567_891
			j.task(i).Lag = new(int64(1 << 62))
		}
		j.beat()
	}
	size := 8 * cap(j.at)
	for _, s := range j.series {
		size += 4*cap(s.Rate) + 8*cap(s.Lag)
	}
	h := j.History()
	covered := j.now.Sub(time.Unix(h.At[0], 0)) + Interval
	message := len(must.Get(json.Marshal(h)))
	if size >= 300<<10 || message > 800_000 || covered != Span || len(h.Series) != MaxOperators {
		t.Errorf("%d series of %v take %d bytes, and %d as JSON", len(h.Series), covered, size, message)
	}
}
