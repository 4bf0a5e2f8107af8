package relation

import (
	"cmp"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
)

// An Asker is a mirror that can ask for the whole table, and takes a Begin at any time.
type Asker interface {
	// Keyless reports that its rows have no key, and may repeat.
	Keyless() bool
	// Watch returns the watch of one task on the sink, which has a name in a job.
	Watch(job, sink string) Watch
}

// A Mixed mirror has rows with a key, and rows that may repeat. The key of such a row tells all of it.
type Mixed interface {
	Repeats(key []byte) bool
}

// A Watch tells whether a mirror asks for the whole table.
type Watch interface {
	// Asks returns a new number, and never 0, each time that it does. It does not wait.
	Asks() uint64
	Close() error
}

// WatchEvery is the interval on which the step before an Asker is ticked.
const WatchEvery = time.Second

const (
	keyAnswered = "answered" // the last number of the watch
	keyChanged  = "changed"  // is there if rows have changed since the last Begin
	keySurplus  = "surplus"  // the rows that repeat another
)

// A resender sends the whole table of an output again.
type resender struct {
	*outputting
	of    *derived
	watch Watch
}

// resends adds one to the part of an output.
func (s *outputting) resends(d *derived, p *operator.Part) {
	r := &resender{outputting: s, of: d}
	prepare := p.Prepare
	p.Prepare = func(ctx bolt.Context) error {
		task := ctx.Task()
		r.watch = s.Watch(cmp.Or(task.Job, task.Topology))
		return prepare(ctx)
	}
	p.Tick, p.Finish, p.Writer = r.tick, r.finish, r
}

func (r *resender) tick(time.Time) {
	asks := int64(r.x.FromSink(r.watch.Asks))
	if asks != 0 && asks != number(r.kept, keyAnswered, 0) && r.current() {
		r.kept.Put(keyAnswered, asks)
		r.resend()
	}
}

// finish sends the table unasked, since the mirror may yet find that it needs that.
func (r *resender) finish() {
	if !r.x.Rules().MirrorsHeal() || r.x.Failed() {
		return
	}
	if number(r.kept, keyChanged, 0) != 0 {
		r.resend()
	}
}

// current reports whether the stored rows are a result of this program.
func (r *resender) current() bool {
	d := r.of
	waits := !d.loaded() || number(d.kept, keyBroken, 0) != 0 || number(d.kept, keyPutOff, 0) == 1
	return !waits && number(r.kept, keyBegun, 0) != 0 && !d.redeployed()
}

func (r *resender) resend() {
	*r.to.Serial = number(r.kept, keyBegun, 0) + 1
	r.to.Begin()
	all := r.rows.Rows()
	for row := all.From(0); row.Value != nil && !r.x.Failed(); row = all.From(row.Number + 1) {
		r.Row.Set(r.row, operator.Ref(row.Value))
		r.tell(row.Key(), 0, number(r.copies, row.Text, 1), 0)
	}
	r.kept.Delete(keyChanged)
	r.commit()
}

// Close implements io.Closer.
func (r *resender) Close() error {
	if r.watch == nil {
		return nil
	}
	return r.watch.Close()
}
