package topology

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/tuple"
)

// Validate reports whether the topology can be built: nil, or all errors, joined, each an *Error.
func (b *Builder) Validate() error {
	_, err := b.Build()
	return err
}

// Build compiles the topology to a new plan. It returns all errors, joined, each an *Error.
//
// It makes one bolt of each operator, to see which interfaces it implements, and closes it: Prepare is not called.
func (b *Builder) Build() (*Plan, error) { return b.BuildWith(nil, bolt.Strategy{}) }

// BuildWith is Build for a recovery strategy, with the extension that the strategy adds to the plan; nil adds none. A bolt
// that cannot hold its guarantee under the strategy (bolt.Verifier) is an error.
func (b *Builder) BuildWith(x *Extension, s bolt.Strategy) (*Plan, error) {
	b = b.withSteps()
	c := compiler{restart: b.restart, keeping: b.keeping, plan: &Plan{Name: b.name, Strategy: s, MaxDrift: b.maxDrift, MaxLinger: b.maxLinger}, byName: make(map[string]*Operator), errs: slices.Clone(b.problems)}
	c.topology(b)
	for _, n := range b.nodes {
		c.operator(n, b.override)
	}
	c.overrides(b)
	c.steps()
	for i, n := range b.nodes {
		c.inputs(c.plan.Operators[i], n)
	}
	c.cycles()
	c.deadLetters()
	if len(c.errs) == 0 {
		c.keepOrder()
	}
	if x != nil && len(c.errs) == 0 {
		c.extend(x)
	}
	c.size()
	if len(c.errs) > 0 {
		return nil, errors.Join(c.errs...)
	}
	c.plan.number()
	c.plan.Version = c.plan.VersionUnder(int(rules.Latest))
	return c.plan, nil
}

// compiler makes a plan's operators, streams and edges of the declarations. It continues after an error as far as the rest
// can be interpreted, so that the user gets all errors at once, and each once.
type compiler struct {
	plan    *Plan // Operators are as the builder's nodes, also those in error
	byName  map[string]*Operator
	dead    []*Stream // of dead letters
	fused   []fused
	restart RestartPolicy // of operators that declare none
	keeping keeping       // of the topology
	errs    []error
}

func (c *compiler) fail(at Error, problem string, args ...any) {
	at.Problem = fmt.Sprintf(problem, args...)
	c.errs = append(c.errs, &at)
}

// nameRule is the remedy for a name that msgid.ValidName refuses.
const nameRule = "is not a name: take 1 to 64 of A-Z a-z 0-9 _ -"

// systemRule is the remedy for a name that belongs to extensions.
const systemRule = "names that begin with an underscore are the runtime's own: take another"

func (c *compiler) topology(b *Builder) {
	if !msgid.ValidName(b.name) {
		c.fail(Error{}, "the topology's name %.80q %s", b.name, nameRule)
	}
	if r := b.restart; !r.valid() {
		c.fail(Error{}, restartRule, r.Attempts, r.Backoff, r.MaxBackoff)
	}
	c.checkKeeping(Error{}, b.keeping)
	rejected := len(b.nodes) == 0 && len(b.problems) > 0 // package stream, for example, has reported the error
	if !rejected && !slices.ContainsFunc(b.nodes, func(n *Node) bool { return n.isSpout }) {
		c.fail(Error{}, "has no spout: declare one with Spout, for every tuple comes from one")
	}
}

// operator makes one operator and its streams.
func (c *compiler) operator(n *Node, override map[string]int) {
	o := new(n.op)
	if tasks, other := override[o.Name]; other {
		o.Parallel = tasks
	}
	o.Restart = n.restart.over(c.restart)
	o.Disk, o.Standby = n.keeping.over(c.keeping)
	c.plan.Operators = append(c.plan.Operators, o)
	at := Error{Operator: o.Name}
	switch {
	case !msgid.ValidName(o.Name):
		c.fail(Error{}, "operator %.80q %s", o.Name, nameRule)
	case system(o.Name):
		c.fail(at, systemRule)
	case c.byName[o.Name] != nil:
		c.fail(at, "is declared twice: give each operator a name of its own")
	}
	if c.byName[o.Name] == nil {
		c.byName[o.Name] = o
	}
	if o.Parallel < 1 || o.Parallel > MaxParallel {
		c.fail(at, "Parallel(%d): take 1 to %d", o.Parallel, MaxParallel)
	}
	own := n.restart
	if own.valid() && c.restart.valid() {
		own = o.Restart // what it leaves to the topology's policy must fit it
	}
	if !own.valid() {
		c.fail(at, restartRule, own.Attempts, own.Backoff, own.MaxBackoff)
	}
	c.checkKeeping(at, n.keeping)
	if o.CPU < 0 {
		c.fail(at, "CPU(%d): take percent of a core, or 0 for no need", o.CPU)
	}
	if o.Memory < 0 {
		c.fail(at, "Memory(%d): take bytes, or 0 for no need", o.Memory)
	}
	if n.isSpout {
		c.spout(at, n)
	} else {
		c.bolt(at, n)
	}
	o.LogAhead = c.logsAhead(at, n)
	if n.idles && (!n.isSpout || o.IdleAfter < time.Millisecond) {
		c.fail(at, "IdleAfter(%v): it is for a spout, and at least 1ms", o.IdleAfter)
	}
	if o.Rate != 0 && (!n.isSpout || o.Rate < 0 || math.IsNaN(o.Rate)) {
		c.fail(at, "Rate(%g): it is for a spout, and at least 0", o.Rate)
	}
	if len(n.policies) > 0 {
		o.OnError = n.policies[0]
	}
	for _, s := range n.streams {
		c.stream(o, s)
	}
	if o.OnError == DeadLetter {
		before := len(c.errs)
		c.stream(o, stream{name: DeadStream, named: true, fields: deadFields()})
		if len(c.errs) == before && !n.isSpout {
			c.dead = append(c.dead, o.Stream(DeadStream))
		}
	}
}

// fused is an operator that is made of several bolts.
type fused struct {
	operator *Operator
	steps    []string
}

// compose notes the steps of an operator that is composed of several, and reports their errors.
func (c *compiler) compose(at Error, made any) {
	o := c.plan.Operators[len(c.plan.Operators)-1]
	if typed, ok := made.(meaning.Describer); ok {
		o.typed = typed.Meaning()
		o.Steps = o.typed.Names
	}
	of, ok := made.(bolt.Composition)
	if !ok {
		return
	}
	var problems []error
	if panicked := guard(func() { problems = of.Problems() }); panicked != nil {
		c.fail(at, "a bolt's factory panicked: %v", panicked)
	}
	for _, err := range problems {
		c.fail(at, "%v", err)
	}
	steps := of.Steps()
	o.Steps = slices.Concat(o.Steps, steps)
	c.fused = append(c.fused, fused{o, steps})
	if o.Spout != nil {
		steps = append([]string{o.Name}, steps...)
	}
	if o.Note == "" && len(steps) > 1 {
		o.Note = "fused: " + strings.Join(steps, ", ")
	}
}

// steps fails for each step name that the topology has twice: sinks use it in outside systems.
func (c *compiler) steps() {
	of := make(map[string]*Operator)
	for _, f := range c.fused {
		for _, step := range f.steps {
			other := of[step]
			if other == nil {
				if other = c.byName[step]; other == nil {
					other = f.operator
				}
				of[step] = f.operator
			}
			if other != f.operator {
				c.fail(Error{Operator: f.operator.Name}, "step %q has the name of operator %q, or of a step of it: give it a name of its own", step, other.Name)
			}
		}
	}
}

func (c *compiler) spout(at Error, n *Node) {
	if f, ok := n.op.Spout.(spout.Func); n.op.Spout == nil || ok && f == nil {
		c.fail(at, "the spout's source is nil: give one, such as spout.Func")
	}
	c.compose(at, n.op.Spout)
	if len(n.streams) == 0 {
		c.fail(at, "the spout has no stream to emit on: declare one with Fields or Stream")
	}
	if v, ok := n.op.Spout.(bolt.Verifier); ok && c.plan.Strategy.Name != "" {
		if err := v.Verify(c.plan.Strategy); err != nil {
			c.fail(at, "%v", err)
		}
	}
	if len(n.inputs) > 0 {
		c.fail(at, "a spout reads no stream, yet it subscribes to %.80q: make it a bolt", n.inputs[0].from)
	}
	for _, only := range []struct {
		set    bool
		method string
	}{
		{n.ticks, "Tick"},
		{n.op.CloseIdle, "CloseIdle"},
		{n.op.Pessimism != Optimistic, "Nondeterministic"},
		{n.op.Retry != Retry{}, "Retry"},
		{slices.Contains(n.policies, DeadLetter), "DeadLetter"},
		{slices.Contains(n.policies, Drop), "Drop"},
		{n.op.Panics, "IncludePanics"},
	} {
		if only.set {
			c.fail(at, "%s is for bolts only: remove it from the spout", only.method)
		}
	}
}

func (c *compiler) bolt(at Error, n *Node) {
	if n.op.Bolt == nil {
		c.fail(at, "the bolt's factory is nil: give a function that returns a new bolt")
	} else {
		c.sample(at, n)
	}
	if len(n.policies) > 1 {
		c.fail(at, "declares more than one error policy: call DeadLetter or Drop, once")
	}
	if n.op.Panics && c.plan.Strategy.Reemits {
		c.fail(at, "IncludePanics: under strategy %s a tuple comes again with another message id, so a second panic at it is not recognized: take another strategy", c.plan.Strategy.Name)
	}
	if n.op.Panics && len(n.policies) == 0 {
		c.fail(at, "IncludePanics extends an error policy, and the operator declares none: call DeadLetter or Drop as well")
	}
	if n.ticks && n.op.Tick < time.Millisecond {
		c.fail(at, "Tick(%v): take at least 1ms", n.op.Tick)
	}
	if n.op.Pessimism > PerTuple {
		c.fail(at, "Nondeterministic(%d): take Optimistic, PerFrame or PerTuple", n.op.Pessimism)
	}
	if n.op.Retry.Times < 0 || n.op.Retry.Backoff < 0 {
		c.fail(at, "Retry(%d, %v): neither may be negative", n.op.Retry.Times, n.op.Retry.Backoff)
	}
	if len(n.inputs) == 0 {
		c.fail(at, "the bolt has no input: subscribe it to a stream, such as with Shuffle")
	}
}

// sample makes one bolt of an operator and checks that it has the methods for its declarations.
func (c *compiler) sample(at Error, n *Node) {
	var b bolt.Bolt
	panicked := guard(func() { b = n.op.Bolt() })
	switch {
	case panicked != nil:
		c.fail(at, "the bolt's factory panicked: %v", panicked)
		return
	case b == nil:
		c.fail(at, "the bolt's factory returned nil: it must return a new bolt each time")
		return
	}
	o := c.plan.Operators[len(c.plan.Operators)-1]
	o.Sample = b
	if closer, ok := b.(io.Closer); ok {
		defer guard(func() { _ = closer.Close() })
	}
	c.compose(at, b)
	c.methods(n, b)
	if o.typed == nil {
		o.findKeys(b)
	}
	_, composed := b.(bolt.Composition)
	if _, ticks := b.(bolt.Ticker); n.ticks && !ticks && composed {
		c.fail(at, "Tick(%v), but none of its steps has a method Tick(context.Context, time.Time, bolt.Emitter) error: add it, or drop Tick", n.op.Tick)
	} else if n.ticks && !ticks {
		c.fail(at, "Tick(%v), but %T has no method Tick(context.Context, time.Time, bolt.Emitter) error: add it, or drop Tick", n.op.Tick, b)
	}
	if _, idle := b.(bolt.IdleHandler); n.op.CloseIdle && !idle {
		c.fail(at, "CloseIdle, but %T has no method HandleIdle(context.Context, bolt.Emitter) error: add it, or drop CloseIdle", b)
	}
	if c.plan.Strategy.Name != "" {
		c.verify(at, b)
	}
}

// verify checks that a bolt can hold its guarantee under the strategy.
func (c *compiler) verify(at Error, b bolt.Bolt) {
	if v, ok := b.(bolt.Verifier); ok {
		if err := v.Verify(c.plan.Strategy); err != nil {
			c.fail(at, "%v", err)
		}
	} else if _, ids := b.(bolt.Identifier); ids && !c.plan.Strategy.KeepsIDs() {
		c.fail(at, "strategy %q: %v", c.plan.Strategy.Name, bolt.ErrIdentifier)
	}
}

// guard runs f and returns the value of its panic, or nil.
func guard(f func()) (panicked any) {
	defer func() { panicked = recover() }()
	f()
	return nil
}

// stream makes one stream.
func (c *compiler) stream(o *Operator, s stream) {
	at := Error{Operator: o.Name, Stream: s.name}
	switch {
	case s.named && !msgid.ValidName(s.name):
		c.fail(Error{Operator: o.Name}, "stream %.80q %s", s.name, nameRule)
		return
	case system(s.name):
		c.fail(at, systemRule)
		return
	case o.Stream(s.name) != nil && !s.named:
		c.fail(at, "the default stream is declared twice: call Fields once, or name the other with Stream")
		return
	case o.Stream(s.name) != nil && s.name == DeadStream && o.OnError == DeadLetter:
		c.fail(at, "DeadLetter declares this stream: give yours another name")
		return
	case o.Stream(s.name) != nil:
		c.fail(at, "is declared twice: give each stream of an operator a name of its own")
		return
	case len(s.fields) == 0:
		c.fail(at, "%s has no fields: name at least one", s.what())
	}
	ok := len(s.fields) > 0
	for i, field := range s.fields {
		if !msgid.ValidName(field) {
			c.fail(at, "field %.80q of %s %s", field, s.what(), nameRule)
			ok = false
		} else if slices.Contains(s.fields[:i], field) {
			c.fail(Error{Operator: o.Name, Stream: s.name, Field: field}, "is named twice: give each field a name of its own")
			ok = false
		}
	}
	// A stream in error is kept, without fields, so that its readers are not reported to miss it.
	made := &Stream{Operator: o, Name: s.name}
	if ok {
		fields, err := tuple.NewFields(s.fields...)
		if err != nil {
			c.fail(at, "%v", err)
		}
		made.Fields = fields
	}
	o.Streams = append(o.Streams, made)
}

// what returns the stream's name in a sentence.
func (s stream) what() string {
	if s.named {
		return "the stream"
	}
	return "the default stream"
}

// inputs makes the edges into one operator.
func (c *compiler) inputs(o *Operator, n *Node) {
	if n.isSpout {
		return // each would only repeat that a spout reads none
	}
	for _, in := range n.inputs {
		at := Error{Operator: o.Name, Stream: cmp.Or(in.step, in.from)}
		s := c.find(at, in.from)
		if s == nil {
			continue
		}
		if slices.ContainsFunc(o.Inputs, func(e *Edge) bool { return e.Stream == s }) {
			c.fail(at, "is read twice by the bolt: subscribe once")
			continue
		}
		e := &Edge{
			From: s.Operator, Stream: s, To: o, Input: len(o.Inputs), Step: in.step, Decimals: in.decimals,
			Grouping: in.grouping, Fields: c.key(at, in, s), Name: in.name, Pick: in.pick, PickMany: in.pickMany,
			rebalances: in.rebalances,
		}
		if in.grouping == Custom || in.grouping == Multicast {
			c.custom(at, in)
		}
		s.Edges = append(s.Edges, e)
		o.Inputs = append(o.Inputs, e)
	}
	if o.Parallel > 1 && len(o.Inputs) > 0 && len(o.Inputs) == len(n.inputs) &&
		!slices.ContainsFunc(o.Inputs, func(e *Edge) bool { return e.Grouping != Global }) {
		c.fail(Error{Operator: o.Name}, "all inputs are Global, so only the first of %d tasks would get any: drop Parallel or group otherwise", o.Parallel)
	}
}

// find returns the stream that a from names, or nil after failing.
func (c *compiler) find(at Error, from string) *Stream {
	name, stream, named := strings.Cut(from, ":")
	if !msgid.ValidName(name) || named && !msgid.ValidName(stream) {
		c.fail(Error{Operator: at.Operator}, "subscription to %.150q: want op or op:stream, each 1 to 64 of A-Z a-z 0-9 _ -", from)
		return nil
	}
	o := c.byName[name]
	if o == nil {
		c.fail(at, "there is no operator %q: %s", name, c.known())
		return nil
	}
	s := o.Stream(stream)
	switch {
	case s == nil && named:
		c.fail(at, "operator %q has no stream %q: %s", name, stream, o.known())
	case s == nil:
		c.fail(at, "operator %q has no default stream: %s", name, o.known())
	}
	return s
}

// key returns the indices of the key fields of a grouping by key.
func (c *compiler) key(at Error, in input, s *Stream) (key []int) {
	if in.grouping != GroupBy && in.grouping != PartialKey {
		return nil
	}
	if len(in.fields) == 0 {
		c.fail(at, "grouping by no field: name the fields of the key")
	}
	if s.Fields == nil {
		return nil // already in error
	}
	for _, field := range in.fields {
		at.Field = field
		i := s.Fields.Index(field)
		switch {
		case i < 0:
			c.fail(at, "the stream has no such field to group by: it has %s", list(s.Fields.Names()))
		case slices.Contains(key, i):
			c.fail(at, "is twice in the key: name it once")
		}
		key = append(key, i)
	}
	return key
}

func (c *compiler) custom(at Error, in input) {
	if in.pick == nil && in.pickMany == nil {
		c.fail(at, "the custom grouping's function is nil: give one that picks the target")
	}
	if !msgid.ValidName(in.name) {
		c.fail(at, "the custom grouping's name %.80q %s", in.name, nameRule)
	}
}

// cycles fails for each cycle that a walk along the edges closes. A bolt that no spout reaches needs no error of its
// own: walking up from it ends at a bolt without input or in a cycle, and both are reported already.
func (c *compiler) cycles() {
	const open, done = 1, 2
	state := make(map[*Operator]int)
	var path []*Operator
	var visit func(*Operator)
	visit = func(o *Operator) {
		state[o] = open
		path = append(path, o)
		for _, to := range o.readers() {
			switch state[to] {
			case open:
				names := ""
				for _, o := range path[slices.Index(path, to):] {
					names += o.Name + " > "
				}
				c.fail(Error{Operator: to.Name}, "reads its own output: %s%s: cut this cycle, for a topology has none", names, to.Name)
			case done:
			default:
				visit(to)
			}
		}
		path = path[:len(path)-1]
		state[o] = done
	}
	for _, o := range c.plan.Operators {
		if state[o] == 0 {
			visit(o)
		}
	}
}

// deadLetters fails for each stream of dead letters that no operator reads.
func (c *compiler) deadLetters() {
	for _, s := range c.dead {
		if len(s.Edges) == 0 {
			c.fail(Error{Operator: s.Operator.Name, Stream: DeadStream}, "no operator reads the dead letters: subscribe a bolt to %q, or call Drop instead of DeadLetter", s)
		}
	}
}

// readers returns the operators that read any stream of the operator, each once.
func (o *Operator) readers() (readers []*Operator) {
	for _, s := range o.Streams {
		for _, e := range s.Edges {
			if !slices.Contains(readers, e.To) {
				readers = append(readers, e.To)
			}
		}
	}
	return readers
}

// size bounds the channels before any is made.
func (c *compiler) size() {
	if len(c.errs) > 0 {
		return // a Parallel in error may have any value
	}
	channels := 0
	for _, o := range c.plan.Operators {
		for _, e := range o.Inputs {
			if channels += e.From.Parallel * e.Targets(); channels > MaxChannels {
				c.fail(Error{Operator: o.Name, Stream: e.Stream.String()}, "%d channels up to here, more than %d: lower Parallel of %s or of %s", channels, MaxChannels, e.From.Name, o.Name)
				return
			}
		}
	}
}

// known lists the names that a misspelt operator or stream may stand for.
func (c *compiler) known() string {
	var names []string
	for _, o := range c.plan.Operators {
		if msgid.ValidName(o.Name) {
			names = append(names, o.Name)
		}
	}
	return "there are " + list(names)
}

func (o *Operator) known() string {
	var names []string
	for _, s := range o.Streams {
		names = append(names, s.String())
	}
	if len(names) == 0 {
		return "it declares none with Fields or Stream"
	}
	return "it has " + list(names)
}

// list lists names, a bounded number of them.
func list(names []string) string {
	const most = 20
	more := ""
	if len(names) > most {
		more = fmt.Sprintf(" and %d more", len(names)-most)
		names = names[:most]
	}
	return strings.Join(names, ", ") + more
}
