package sink

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// A store is an output with a position for each task. A record is the number of its tuple.
type store struct {
	*testing.T
	records   []msgid.Seq
	positions map[string]string
	claims    map[string]int
	open      int
	down      error
}

func newStore(t *testing.T) *store {
	s := &store{T: t, positions: map[string]string{}, claims: map[string]int{}}
	t.Cleanup(func() {
		if s.open != 0 {
			t.Errorf("%d outputs are not closed", s.open)
		}
	})
	return s
}

func (s *store) has(want ...msgid.Seq) {
	if s.Helper(); !slices.Equal(s.records, want) {
		s.Fatalf("the output has %v, want %v", s.records, want)
	}
}

func fails(t testing.TB, err error, with string) {
	if t.Helper(); !bolt.IsPermanent(err) || !strings.Contains(err.Error(), with) {
		t.Fatalf("error %v, want a permanent one with %q", err, with)
	}
}

type storeConn struct {
	*store
	cell                 string
	claim                int
	added, queued, batch []msgid.Seq
}

func (c *storeConn) Queue()       { c.queued, c.added = append(c.queued, c.added...), nil }
func (c *storeConn) Take(n int)   { c.batch, c.queued = c.queued[:n], c.queued[n:] }
func (c *storeConn) Close() error { c.open--; return nil }

func (c *storeConn) Claim(context.Context) (string, error) {
	c.claims[c.cell]++
	c.claim = c.claims[c.cell]
	return c.positions[c.cell], nil
}

func (c *storeConn) Commit(_ context.Context, position string) error {
	if c.down != nil || c.claim != c.claims[c.cell] {
		return cmp.Or(c.down, errors.New("fenced"))
	}
	c.records, c.positions[c.cell] = append(c.records, c.batch...), cmp.Or(position, c.positions[c.cell])
	return nil
}

// A host stands for the task. The checksum after a tuple is 100 times its number.
type host struct {
	bolt.Context
	move     gather.Move
	on       msgid.Channel // if it is not in
	at       msgid.Seq
	expected []gather.Check
	warnings []string
}

var in = msgid.Channel{Source: msgid.Alias{Operator: "in"}, Target: msgid.Alias{Operator: "out"}}

func id(n msgid.Seq) msgid.ID        { return msgid.ID{Channel: in, Seq: n} }
func check(n msgid.Seq) gather.Check { return gather.Check{Last: id(n), Sum: 100 * uint32(n)} }

func (h *host) Adopt(string, gather.Heir) gather.Move {
	m := h.move
	m.Probation = func() bool { return true }
	m.Warn = func(text string) { h.warnings = append(h.warnings, text) }
	m.Here = func() gather.Check { return check(h.at) }
	m.Expect = func(k gather.Check, _ error) error { h.expected = append(h.expected, k); return nil }
	return m
}

// A start describes an incarnation. Its run began in the given second.
type start struct {
	Options
	name              string
	second            uint64
	incarnation       msgid.Incarnation
	index, tasks      int
	snapshot          []byte
	savepoint         [][]byte // of incarnation 1
	again, wrap, mute bool
}

func (o start) host() *host {
	ctx := bolttest.NewContext(cmp.Or(o.name, "out"), o.index, max(o.tasks, 1))
	ctx.Who.Incarnation, ctx.Who.Run = max(o.incarnation, 1), (100+o.second)<<32
	if o.snapshot != nil {
		ctx.Who.Run = 0
	}
	return &host{Context: ctx, move: gather.Move{Begins: o.savepoint != nil, Incarnation: 1, Again: o.again}}
}

type task struct {
	*Writer
	*host
	t *testing.T
}

func (s *store) try(o start) (k task, err error) {
	k = task{NewWriter(func(t bolt.Task) (Conn, error) {
		s.open++
		return &storeConn{store: s, cell: t.Alias.String()}, nil
	}, o.Options), o.host(), s.T}
	s.Cleanup(func() { must.Do(s, k.Close()) })
	if must.Do(s, k.Prepare(k.host)); o.mute {
		k.Mute()
	}
	if o.snapshot != nil {
		err = k.Restore(o.snapshot)
	} else if len(o.savepoint) > 0 {
		err = k.Enter(o.savepoint, o.again)
	}
	if err != nil || o.wrap {
		return k, err
	}
	return k, k.Begin(s.Context(), nil)
}

func (s *store) start(o start) task { return must.Get(s.try(o)) }

func (s *store) refuses(o start, with string) {
	s.Helper()
	_, err := s.try(o)
	fails(s, err, with)
}

// frame passes tuples as the shell and the task do.
func (k task) frame(from, to msgid.Seq) error {
	for k.at = from; k.at <= to; k.at++ {
		k.Identify(msgid.ID{Channel: cmp.Or(k.on, in), Seq: k.at})
		conn, err := k.Ready(k.t.Context())
		if err == nil && k.Wanted() {
			conn.(*storeConn).added = append(conn.(*storeConn).added, k.at)
			err = k.Added()
		}
		if err != nil {
			return err
		}
	}
	if !k.hosted {
		return nil
	}
	return k.Pass(check(to), 1)
}

func (k task) write(from, to msgid.Seq) task { must.Do(k.t, k.frame(from, to)); return k }
func (k task) snapshot() []byte              { return must.Get(k.Snapshot()) }
func (k task) save() [][]byte                { return [][]byte{must.Get(k.Leave())} }

func TestSkipsAndChecks(t *testing.T) {
	for _, o := range []start{{}, {wrap: true}, {Options: Options{MaxRecords: 2}}} {
		s := newStore(t)
		one := s.start(o).write(1, 2)
		o.incarnation, o.snapshot = 2, one.snapshot()
		must.Do(t, one.write(3, 4).Finish(t.Context(), nil))
		two := s.start(o).write(3, 5)
		two.snapshot()
		if s.has(1, 2, 3, 4, 5); !slices.Equal(two.expected, []gather.Check{check(4)}) {
			t.Errorf("%+v: the task is to check %v", o, two.expected)
		}
	}
}

func TestEachChannelHasItsPosition(t *testing.T) {
	s := newStore(t)
	for n := range msgid.Seq(2) {
		k := s.start(start{wrap: true, incarnation: msgid.Incarnation(n + 1)}).write(1, 3+n)
		k.on = msgid.Channel{Source: msgid.Alias{Operator: "other"}, Target: in.Target}
		k.write(1, 1+n).snapshot()
	}
	s.has(1, 2, 3, 1, 4, 2)
}

func TestPositionOfAnEarlierEraIsVoid(t *testing.T) {
	s := newStore(t)
	one := s.start(start{}).write(1, 1)
	older := one.snapshot()
	one.write(2, 4)
	data := s.start(start{Options: Options{AtLeastOnce: true}, incarnation: 2, snapshot: older}).write(2, 2).snapshot()
	s.start(start{incarnation: 3, snapshot: data}).write(3, 4)
	s.start(start{incarnation: 4, snapshot: data}).write(3, 5)
	s.has(1, 2, 3, 4, 2, 3, 4, 5)
}

func TestFencing(t *testing.T) {
	s := newStore(t)
	k := s.start(start{incarnation: 2}).write(1, 1)
	older := s.positions["out.0"]
	data := k.write(2, 2).snapshot()
	s.refuses(start{}, "incarnation 2 of the task has taken over")
	s.refuses(start{second: 1}, "declare the sink TakeOver")
	s.start(start{second: 1, Options: Options{TakeOver: true}}).write(1, 1)
	s.refuses(start{incarnation: 3, snapshot: data}, "go on with the log of that run")
	s.positions["out.0"] = older
	s.refuses(start{incarnation: 3, snapshot: data}, "lacks in.0>out.0#2")
	s.has(1, 2, 1)
}

func TestFailedCommit(t *testing.T) {
	s := newStore(t)
	k := s.start(start{Options: Options{MaxRecords: 1}})
	s.down = errors.New("down")
	if err := k.frame(1, 1); !bolt.IsOutage(err) {
		t.Errorf("a policy would give the value up for %v", err)
	}
	_, snapshot := k.Snapshot()
	_, savepoint := k.Leave()
	if covered, _ := k.Covered(); covered || snapshot == nil || savepoint == nil {
		t.Errorf("covered: %v; snapshot: %v; savepoint: %v", covered, snapshot, savepoint)
	}
}

func TestMutedWriterFencesNobody(t *testing.T) {
	s := newStore(t)
	k := s.start(start{})
	s.start(start{mute: true}).write(1, 3)
	k.write(1, 1)
	s.has(1)
}

func TestTakeover(t *testing.T) {
	s := newStore(t)
	a, b := s.start(start{tasks: 2}).write(1, 1), s.start(start{index: 1, tasks: 2}).write(1, 2)
	from, before := start{name: "renamed", second: 1, incarnation: 2, savepoint: append(a.save(), b.save()...)}, maps.Clone(s.positions)
	k := s.start(from)
	pending := k.snapshot()
	if _, err := k.Leave(); err == nil || !maps.Equal(s.positions, before) {
		t.Fatalf("on probation: savepoint: %v, positions %v", err, s.positions)
	}
	s.start(start{name: "renamed", incarnation: 3, snapshot: pending}).write(1, 1)
	s.start(start{name: "renamed", incarnation: 4, snapshot: pending}).write(1, 1)
	k = s.start(start{name: "renamed", incarnation: 5, snapshot: pending}).write(1, 2)
	s.has(1, 1, 2, 1, 2)
	from.second = 2
	s.refuses(from, "--write-again renamed")
	s.refuses(start{index: 1, tasks: 2, incarnation: 2, snapshot: b.snapshot()}, "has taken the output over") // a retired cell

	from.savepoint, from.incarnation = k.save(), 6
	must.Do(t, s.start(from).TakeOver(t.Context())) // without a value
	s.refuses(start{name: "renamed", incarnation: 7, snapshot: k.snapshot()}, "has taken the output over")
}

func TestOutputDiffersFromTheSavepoint(t *testing.T) {
	s := newStore(t)
	k := s.start(start{}).write(1, 1)
	older := s.positions["out.0"]
	from := start{second: 1, incarnation: 2, savepoint: k.write(2, 2).save()}
	same := s.positions["out.0"]
	k.write(3, 3)
	for position, want := range map[string]error{s.positions["out.0"]: bolt.ErrOutputExists, older: ErrLacks, "": ErrLacks} {
		s.positions["out.0"] = position
		s.refuses(from, want.Error())
		again := from
		if again.again = true; len(s.start(again).warnings) != 1 {
			t.Errorf("at %s there is no warning", position)
		}
	}
	s.positions["out.0"] = same
	wider := from
	wider.second, wider.index, wider.tasks = 2, 1, 2
	s.start(wider).write(1, 1)
	s.refuses(from, "for task out.1")
	from.again = true
	if k := s.start(from); k.TakeOver(t.Context()) != nil || len(k.Marks) != 1 {
		t.Errorf("it has taken over the retired cells %v", k.Marks)
	}
	from.again, from.second, s.positions["out.0"] = false, 3, same
	from.savepoint = [][]byte{} // the sink is new, and accepts only what is older than the savepoint
	s.refuses(from, "out.1, and the savepoint has no position")
	from.savepoint = [][]byte{[]byte(`{"version":1,"kind":"files","name":"out"}`)}
	s.refuses(from, "another kind of sink")
}

func TestGaps(t *testing.T) {
	var p Positioned
	commit := func(n msgid.Seq, want string) {
		t.Helper()
		p.Admit(id(n))
		p.Reach(p.After([]msgid.ID{id(n)}, Sums{in: check(n)}))
		if again, _ := p.Admit(id(n)); again || p.At.IDs.String() != "in.0>out.0#"+want || p.At.Sums[in] != check(n) {
			t.Fatalf("at %v, want %s; it would be written again: %v", p.At, want, again)
		}
	}
	p.Reject(id(1))
	commit(1, "1") // a retry has succeeded
	p.Reject(id(2))
	commit(3, "1,3")
	must.Do(t, p.Resume(p.At, ""))
	p.Admit(id(1))
	p.Cover()
	p.Stored()
	if write, refused := p.Admit(id(2)); write || !refused {
		t.Errorf("in the gap: write %v, refused %v", write, refused)
	}
	p.Cover()
	commit(4, "1,3-4")
	p.Stored()
	commit(5, "1-5")
}

func TestSums(t *testing.T) {
	var sums Sums
	recent := Recent{}
	for _, k := range []gather.Check{check(2), check(1), {}} {
		sums.Note(k)
		recent.Note(k)
	}
	if text := plainJSON(sums); text != `{"in.0>out.0#2":200}` { // as release 0.2 has stored it
		t.Error(text)
	}
	for k, want := range map[gather.Check]bool{check(1): false, {Last: id(1)}: true, check(3): false, check(4097): false} {
		if recent.Contradicts(k) != want {
			t.Errorf("%v: want %v", k, want)
		}
	}
}

// A step that reads the clock looks like a log that went back, so the error has the remedies of both.
func TestDivergedNamesItsRemedies(t *testing.T) {
	for _, remedy := range []string{"with --drain", "declared Again, which keeps all state", "drain and remove", "Now and Rand"} {
		fails(t, new(Runtime).Diverged(id(1), "Again"), remedy)
	}
}

// A script is a Stager that notes its calls, and fails one of them once.
type script struct {
	TwoPhase
	calls, fail string
}

func (s *script) call(name string) error {
	if s.calls += name + " "; s.fail != name {
		return nil
	}
	s.fail = ""
	return errors.New(name)
}

func (s *script) Checkpoint() ([]byte, error)                   { return nil, s.call("checkpoint") }
func (s *script) Recover([]byte) error                          { return s.call("recover") }
func (s *script) Save(*Saved) (*string, error)                  { return nil, s.call("save") }
func (s *script) Load([]Saved) error                            { return s.call("load") }
func (s *script) Survey(context.Context) error                  { return s.call("survey") }
func (s *script) Seize(context.Context) (map[int]string, error) { return nil, s.call("seize") }
func (s *script) Precommit() error                              { return s.call("precommit") }
func (s *script) Abort(context.Context) error                   { return s.call("abort") }

func TestTwoPhase(t *testing.T) {
	for _, failing := range []string{"survey", "seize", "abort"} {
		s := &script{fail: failing}
		s.Attach(start{savepoint: [][]byte{}}.host(), "script", s)
		if must.Get(s.Snapshot()); s.Begin(t.Context()) == nil {
			t.Errorf("the error of %s is lost", failing)
		}
		must.Do(t, s.Begin(t.Context()))
		must.Get(s.Snapshot())
		if want := strings.Replace("checkpoint survey seize abort precommit checkpoint ", failing, failing+" "+failing, 1); s.calls != want {
			t.Errorf("calls %q, want %q", s.calls, want)
		}
	}
	s := &script{fail: "precommit"}
	s.Attach(start{}.host(), "script", s)
	must.Do(t, errors.Join(s.Begin(t.Context()), s.Restore(nil)))
	if _, err := s.Snapshot(); err == nil || s.calls != "abort recover abort precommit " {
		t.Errorf("calls %q, error %v", s.calls, err)
	}
	for found, rival := range map[Receipt]bool{{1, "b"}: false, {2, "a"}: false, {2, ""}: false, {2, "b"}: true, {3, "b"}: true} {
		if err := s.Match("it", Receipt{2, "a"}, found); errors.Is(err, bolt.ErrOutputExists) != rival {
			t.Errorf("%v: %v", found, err)
		}
	}
}
