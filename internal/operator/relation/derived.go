package relation

import (
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// An Item is a change on its way to a derived step. Package task knows it by its first field.
// That of a fault has its ID as the key, its text as the data, and the round negated.
type Item struct {
	Key      []byte `askback:"round-key"`
	Data     []byte
	N, Round int64
}

// An Itemizer appends the key and the data of a row. It returns no data for a row that does not count.
type Itemizer func(key, data []byte, row operator.Ref) (_, _ []byte, _ error)

// Itemize returns the part that turns changes into items.
func Itemize(x operator.Host, rows Types, of Itemizer) *operator.Part {
	key, data := []byte{}, []byte{} // never nil, which a tuple would tell from empty
	item, next := new(Item), x.Output(0).At
	itemize := func(row operator.Ref) (err error) {
		defer caught(x, &err)
		key, data, err = of(key[:0], data[:0], row)
		return err
	}
	return &operator.Part{Ports: []operator.Push{{At: func(v operator.Ref) {
		head := operator.As[Head](v)
		fault := head.Fault
		var err error
		if fault == nil {
			err = itemize(RowOf(v))
		}
		if err != nil && !x.Rules().KeepsBadRows() {
			x.FailFor(err, rows.Row, RowOf(v))
			return
		}
		if err != nil {
			fault = faultAt(x.StepName(), rows.Row, RowOf(v), err)
			key, data = []byte{}, []byte{}
		}
		switch {
		case fault != nil:
			*item = Item{fault.ID[:], []byte(fault.Text), head.N, -head.Round}
		case len(data) > 0:
			*item = Item{key, data, head.N, head.Round}
		default:
			return
		}
		next(operator.RefTo(item))
	}}}}
}

// A kernel is what one kind of derived step does with a round.
type kernel interface {
	open(bolt.Context) error
	// apply takes all changes of a round. First tells that they are the first of their generation.
	apply(c *changes, first bool) error
}

// A derived is one task of a step that holds its input until the round is closed.
type derived struct {
	name   string
	x      operator.Host
	kernel kernel
	waits  bool // it applies no round under another deploy than that of its generation
	// enriches is set if a generation counts only for the deploy that has begun it; see origin.go.
	enriches bool
	// ends is set if the table ends here. Then the step applies no round while it has faults; see stale.go.
	ends  bool
	out   *outlet      // takes the faults, unless it ends
	keyed uniqueKernel // the kernel, if it is one

	held     held
	kept     *state.Map[string, int64]
	changes  changes
	withheld bool // the last watermark
	alerted  bool // it has shown the faults that it has
	shown    int  // their number
	past     operator.Past
}

const (
	keyDeploy = "deploy"
	keyBroken = "broken"
)

// noDeploy is that of a generation which an earlier run has begun.
const noDeploy = 1<<63 - 1

// The sizes of the nodes of bags. Most held ones are gone before a snapshot would store them.
const heldNode, storedNode = 2048, 768

// nodeSize makes nodes tiny where tests have lowered the size of large state, so that trees are deep.
func nodeSize(x operator.Host, size int) int { return min(size, max(64, x.Few())) }

// part returns the step's part. All ports take items.
func (d *derived) part(ports int) *operator.Part {
	p := &operator.Part{Prepare: d.prepare, Withholds: func(int64) bool { return d.withheld }}
	p.Alert = d.alert
	p.Advance = func(now int64) { d.advance(now, d.x.Newest()) }
	if !d.ends {
		d.out = &outlet{change: d.x.OutputType(0).Make(), next: d.x.Output(0).At}
	}
	for range ports {
		p.Ports = append(p.Ports, operator.Push{At: d.held.take})
	}
	return p
}

func (d *derived) prepare(ctx bolt.Context) error {
	var err1, err2 error
	d.held.bags, err1 = bag.Open(ctx, "rounds", nodeSize(d.x, heldNode))
	d.held.faults.bags = d.held.bags
	d.held.runSize = min(runSize, 64*d.x.Few())
	d.kept, err2 = state.Open[string, int64](ctx, "clock")
	return errors.Join(err1, err2, d.kernel.open(ctx))
}

// loaded reports whether the task has had the first round of a generation.
func (d *derived) loaded() bool { return number(d.kept, keyGeneration, noGeneration) != noGeneration }

// advance applies the rounds that the least watermark of the inputs closes.
func (d *derived) advance(now, newest int64) {
	ended := now == timeline.End
	if ended {
		now = newest
	}
	gen := generation(now)
	if d.withheld = gen != generation(newest); d.withheld || now == timeline.Min {
		return
	}
	first := gen != number(d.kept, keyGeneration, noGeneration)
	if first {
		d.finishEarlier(now)
		d.begin(gen, d.deployOf(now))
	}
	for round := d.held.first(now); round != 0 && !d.x.Failed(); round = d.held.first(now) {
		if d.waits && !first && !ended && d.redeployed() { // the next generation has the result of these rounds
			d.withheld = true
			return
		}
		if generation(round) == gen {
			d.apply(round, first)
			first = false
		}
		d.held.drop(round)
	}
	if first {
		d.apply(now, true)
	}
	d.past.Close()
	if d.withheld = number(d.kept, keyBroken, 0) != 0; d.withheld && ended {
		d.x.Fail(bolt.Permanent(fmt.Errorf("step %q: its input has ended, and the last changes do not fit what the earlier program has computed: "+
			"let that program finish", d.name)))
	}
	if ended && d.stale() {
		bad := d.held.faults.first(keptFaults)
		d.x.Fail(bolt.Permanent(fmt.Errorf("step %q: its input has ended with a bad row: %w", d.name, bad)))
	}
}

// begin makes a generation the present one.
func (d *derived) begin(gen int64, deploy uint64) {
	d.kept.Put(keyGeneration, gen)
	d.kept.Put(keyDeploy, int64(deploy))
	d.kept.Delete(keyBroken)
	d.forgetFaults()
}

// finishEarlier applies the rounds of the generations before that of a watermark. Outputs pass over
// their results, but a tied stream may have values that wait for them.
func (d *derived) finishEarlier(now int64) {
	if d.ends || !d.x.Rules().EnrichWaits() {
		return
	}
	d.kept.Put(keyDeploy, noDeploy)
	for round := d.held.first(now); round != 0 && !d.x.Failed(); round = d.held.first(now) {
		if generation(round) == generation(now) {
			return
		}
		d.takeRound(round, func(int64) uint64 { return noDeploy })
	}
}

// takeRound applies the first round that is held, under its own generation.
func (d *derived) takeRound(round int64, deployOf func(round int64) uint64) {
	first := generation(round) != number(d.kept, keyGeneration, noGeneration)
	if first {
		d.begin(generation(round), deployOf(round))
	}
	d.apply(round, first)
	d.held.drop(round)
}

// deployOf returns the deploy that the generation of a round counts for.
func (d *derived) deployOf(round int64) uint64 {
	if d.enriches && d.x.Rules().EnrichWaits() {
		return deployBehind(d.x, round)
	}
	return d.x.Deploy()
}

func (d *derived) redeployed() bool { return int64(d.x.Deploy()) != number(d.kept, keyDeploy, 0) }

// apply has the kernel take a round. If another program fails with it, the step waits for the next generation.
func (d *derived) apply(round int64, first bool) {
	if number(d.kept, keyBroken, 0) != 0 {
		return
	}
	d.held.close(round, &d.changes)
	d.takeFaults(round)
	var err error
	if !d.ends {
		err = d.kernel.apply(&d.changes, first)
	} else {
		err = d.applyIfGood(first)
	}
	d.alert()
	switch {
	case err == nil || d.x.Failed():
	case d.redeployed():
		d.kept.Put(keyBroken, 1)
		if d.out != nil && d.x.IsRead(0) && d.x.Rules().EnrichWaits() { // no Enrich may use the rest of this generation
			d.fault(newFault(err, d.name), 1, round)
		}
	default:
		d.x.Fail(bolt.Permanent(fmt.Errorf("step %q: %w", d.name, err)))
	}
}

// errRetracted returns the error for a change that leaves a row with a weight below zero.
func errRetracted(row string) error {
	const text = " is taken away, and was never added: a function before the step gives other results for the same " +
		"row. Make it deterministic; the next deploy computes the table anew"
	return failure.Redacted(errors.New(row+text), "a row"+text)
}

// tagged sets dst to the name of one of a key's bags.
func tagged(dst *[]byte, key []byte, tag byte) []byte {
	*dst = append(append((*dst)[:0], key...), tag)
	return *dst
}
