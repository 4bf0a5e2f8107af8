package sim

import (
	"context"
	"fmt"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
)

// A book is what one task of a sink has outside. It loses nothing, whatever the log loses.
type book struct {
	records   []record
	position  string
	abandoned string // the position that a restore has gone back from
	claims    int
	run       uint64 // of the first claim
}

// A bookOutput is one incarnation's access to a book.
type bookOutput struct {
	k     *partitioned
	sink  string
	task  bolt.Task
	book  *book
	claim int
}

// fails returns an outage now and then.
func (o *bookOutput) fails() error {
	if w := o.k.w; w.isDown(o.sink) || w.faulty && w.has(Outage) && w.luck.IntN(40) == 0 {
		return bolt.Outage(errOutage)
	}
	return nil
}

// Claim implements connect.Output. The last claim wins, also that of a zombie.
func (o *bookOutput) Claim(context.Context) (string, error) {
	if o.k.w.isDown(o.sink) {
		return "", bolt.Outage(errOutage)
	}
	l := o.book
	if run := o.task.Run; run != 0 {
		o.k.afresh = o.k.afresh || l.run != 0 && l.run != run && o.k.w.has(forgets) && !o.k.w.scenario.Settings.Syncs
		l.run = run
	}
	l.claims++
	o.claim = l.claims
	return l.position, o.fails()
}

// Encode implements connect.Output.
func (o *bookOutput) Encode(_ context.Context, v record) (record, error) {
	if o.sink == "y" && o.k.refused(v) {
		return v, errPoison
	}
	return v, nil
}

// refused reports whether sink "y" refuses a record.
func (k *partitioned) refused(v record) bool {
	return k.refuses && hashOf(v.root())%13 == 0 && !k.named(v.Partition).latest
}

// Commit implements connect.Output. It may fail before it takes effect, or afterwards.
func (o *bookOutput) Commit(_ context.Context, records []record, position string) error {
	l, w := o.book, o.k.w
	if o.claim != l.claims && w.scenario.Bug != ClaimIgnored {
		return bolt.Outage(fmt.Errorf("claim %d is fenced: %w", o.claim, errOutage))
	}
	if err := o.fails(); err != nil {
		return err
	}
	if before, _, has := strings.Cut(position, `,"sums"`); has && w.scenario.Bug == ChecksumsLost {
		position = before + "}"
	}
	if w.onProbation() {
		w.violate("I13", "%v commits while the earlier program may go on", o.task.Alias)
	}
	records = o.k.withoutDoubled(o.sink, records)
	l.records, l.position = append(l.records, records...), position
	o.k.commits[o.sink] = append(o.k.commits[o.sink], records...)
	w.event("commit", o.task.Alias, o.task.Incarnation, position)
	if len(records) > 0 {
		w.mayGoDown(o.sink)
	}
	return o.fails()
}

// A plainSink writes each value to a book at once.
type plainSink func(bolt.Task) (connect.Output[record, record], error)

// New implements stream.Sink.
func (s plainSink) New() stream.Writer[record] { return &plainWriter{open: s} }

type plainWriter struct {
	open plainSink
	out  connect.Output[record, record]
}

// Prepare implements bolt.Preparer.
func (w *plainWriter) Prepare(ctx bolt.Context) (err error) {
	if w.out, err = w.open(ctx.Task()); err == nil {
		_, err = w.out.Claim(context.Background())
	}
	return err
}

// Write implements stream.Writer.
func (w *plainWriter) Write(ctx context.Context, v record) error {
	v, err := w.out.Encode(ctx, v)
	if err != nil {
		return err
	}
	return w.out.Commit(ctx, []record{v}, "")
}

// stall pauses an incarnation of a sink now and then, between its log's opening and its claim, and
// reports whether it did. Its successor begins meanwhile; see rouse.
func (k *partitioned) stall(in *instance, restore func() error) bool {
	w := k.w
	if !w.faulty || !w.has(Zombie) || in.writer == nil || k.books[in.task.Operator.Name] == nil || !w.chance(3) {
		return false
	}
	w.event("zombie", in.task.Alias, in.inc, "paused before its claim")
	w.result.Zombies++
	power := w.power
	k.sleepers = append(k.sleepers, func() {
		if in.zombie = true; w.power == power && restore() == nil {
			w.event("back", in.task.Alias, in.inc, "it has claimed its output")
			in.do(in.core.Start)
		}
	})
	return true
}

// rouse lets such an incarnation go on, and reports whether there was one.
func (k *partitioned) rouse() bool {
	if len(k.sleepers) == 0 || k.w.chance(3) {
		return false
	}
	wake := k.sleepers[0]
	k.sleepers = k.sleepers[1:]
	wake()
	return true
}
