package nimbus

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// A request that hands out a job's data leaves an event before it is answered. Users of the role view read events, so
// an event has only names that the job's program has chosen: no key, and no other text of the request.

const (
	// readQuiet is how long the same read leaves no further event. A page polls, and a listing has many requests.
	readQuiet = 10 * time.Minute
	// maxReads bounds the reads that are remembered. One that is forgotten only leaves its next event early.
	maxReads = 10_000
)

// A dataRead tells one read from another.
type dataRead struct {
	instance cluster.Instance
	key      string // of the user
	what     string
}

// recentReads has the time of each read's last event. It is safe for concurrent use.
type recentReads struct {
	mu   sync.Mutex
	told map[dataRead]time.Time
}

// due reports whether a read is to leave an event now, and notes that it has.
func (r *recentReads) due(now time.Time, read dataRead) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, known := r.told[read]
	if known && now.Sub(last) < readQuiet {
		return false
	}
	if len(r.told) >= maxReads {
		maps.DeleteFunc(r.told, func(_ dataRead, at time.Time) bool { return now.Sub(at) >= readQuiet })
	}
	if r.told == nil || len(r.told) >= maxReads {
		r.told = map[dataRead]time.Time{}
	}
	r.told[read] = now
	return true
}

// noteRead publishes that a user reads data of an instance. Any goroutine may call it.
func (t *term) noteRead(who sender, of cluster.Instance, what string) {
	if !t.reads.due(time.Now(), dataRead{of, who.key(), what}) {
		return
	}
	text := fmt.Sprintf("%s reads %s", cmp.Or(who.name(), "a user"), what)
	t.publish(cluster.Event{Kind: cluster.DataRead, Instance: of, By: who.name(), Text: text})
}

// keys passes a question about frequent keys on to the worker of its task.
func (t *term) keys(ctx context.Context, who sender, q *cluster.KeysRequest, r reply) error {
	answer := func(record *cluster.Record, a cluster.KeysReply) any {
		t.noteRead(who, record.Instance, "the frequent keys of "+q.Task.Operator)
		return a
	}
	return askTask(ctx, t, q.Name, q.Task, cluster.VerbKeys, q, r, answer)
}

// mirror passes the request of a tap on to the worker of its task. The tap listens whether or not that answers.
func (t *term) mirror(ctx context.Context, who sender, q *cluster.MirrorRequest, r reply) error {
	record := t.Record(q.Name)
	if record != nil && record.Spec.Operator(q.Task.Operator) != nil && record.Spec.Operator(q.To) != nil {
		t.noteRead(who, record.Instance, fmt.Sprintf("the tuples from %s to %s", q.Task.Operator, q.To))
	}
	answer := func(_ *cluster.Record, a struct{}) any { return a }
	return askTask(ctx, t, q.Name, q.Task, cluster.VerbMirror, q, r, answer)
}

// stateRead words a question about state that a worker has answered, so its step is one of the program's.
func stateRead(question json.RawMessage) string {
	var q struct {
		Step string `json:"step"`
	}
	_ = json.Unmarshal(question, &q) // the worker has read it
	if q.Step == "" {
		return "the list of the steps with state"
	}
	return "the state of " + q.Step
}

// noteSavepointRead is noteRead for a store. One may outlast its topology, and the event is the cluster's then.
func (t *term) noteSavepointRead(who sender, store *cluster.StoreName) {
	record := t.Record(store.Name)
	switch {
	case store.Check() != nil:
	case record == nil:
		t.noteRead(who, "", "a savepoint of "+store.Name)
	default:
		t.noteRead(who, record.Instance, "a savepoint, with the state of all steps")
	}
}
