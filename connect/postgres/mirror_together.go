package postgres

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"reflect"
	"slices"
	"sync"

	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/stream"
	tables "github.com/askback/askback/table"
)

// Together mirrors several tables into one database, by one sink. Each transaction takes all targets to
// the same round, so a reader never sees two of them disagree. They may have foreign keys to each other.
//
//	postgres.Together("out", postgres.Config{Open: open},
//		postgres.Into(customers, postgres.Config{Table: "customers", Key: []string{"id"}}),
//		postgres.Into(orders, postgres.Config{Table: "orders", Key: []string{"id"}}))
//
// The shared Config has Open, and may have Positions, Batch and Timeout. Its Location and TakeOver
// apply to all targets. A bad or refused row keeps all targets at their last good round. In all else
// each is like a Mirror.
func Together(name string, shared Config, first Target, others ...Target) {
	g := &together{shared: shared, targets: append([]Target{first}, others...), board: new(board)}
	g.board.heard.Store(true)
	hash := fnv.New64a()
	for _, t := range g.targets {
		fmt.Fprintf(hash, "%q %q %q %q;", t.config.Table, t.config.Key, t.config.Columns, relation.Layout(t.row))
	}
	g.packing = hash.Sum64()
	var all []tables.Table[packed]
	for i, t := range g.targets {
		all = append(all, t.pack(fmt.Sprint(name, "-", i+1), func() any { return g.newPacker(i) }))
	}
	tables.To(tables.Union(name+"-all", all[0], all[1:]...), name, g)
}

// A Target is a table with its place in a database, for Together. Only Into makes one.
type Target struct {
	config Config
	row    *operator.Type
	pack   func(step string, newPacker func() any) tables.Table[packed]
}

// Into returns the Target that keeps Config.Table equal to a table. The Config may also have Key,
// Columns, Held, Location and TakeOver, as for Mirror.
func Into[T any](in tables.Table[T], c Config) Target {
	return Target{c, operator.TypeOf[T](), func(step string, newPacker func() any) tables.Table[packed] {
		packers := &sync.Pool{New: newPacker}
		return tables.Map(in, step, func(row T) packed {
			p := packers.Get().(*packer)
			defer packers.Put(p)
			*p.place.(*T) = row
			return p.pack()
		})
	}}
}

// A packed is a row of any target. All of them are one table, so they have one output step, which
// gives them the same rounds. Savepoints hold it.
type packed struct {
	Packing uint64 // the hash of all targets and their types: another program cannot read Row
	Target  int
	Key     []byte // begins with repeatsMark, or else with the name of the table
	Row     []byte
}

// repeatsMark begins the key of a row whose target has no Config.Key.
const repeatsMark = '*'

// String implements fmt.Stringer, for errors.
func (p packed) String() string { return fmt.Sprintf("(%s)", p.Key) }

// A together is the table.Mirror of Together.
type together struct {
	shared  Config
	targets []Target
	packing uint64
	board   *board
}

var _ interface {
	relation.Asker
	relation.Mixed
} = (*together)(nil)

// config returns the whole Config of a target.
func (g *together) config(target int) (Config, error) {
	own, shared := g.targets[target].config, g.shared
	c := own
	c.Open, c.Positions, c.Batch, c.Timeout = shared.Open, shared.Positions, shared.Batch, shared.Timeout
	c.Location, c.TakeOver = cmp.Or(own.Location, shared.Location), own.TakeOver || shared.TakeOver
	c.Hold, c.WriteAgain = own.Hold || shared.Hold, own.WriteAgain || shared.WriteAgain // they are refused later
	shares := func(other Target) bool {
		return other.config.Table == own.Table || own.Held != "" && other.config.Held == own.Held
	}
	switch {
	case own.Open != nil || own.Positions != "" || own.Batch != 0 || own.Timeout != 0:
		return c, fmt.Errorf("postgres: table %s: Open, Positions, Batch and Timeout are the same for all targets: "+
			"set them in the Config of Together", c.Table)
	case shared.Table != "" || shared.Held != "" || len(shared.Key)+len(shared.Columns) > 0 || shared.Delete.holds != nil:
		return c, fmt.Errorf("postgres: table %s: the Config of Together has settings of one table: "+
			"set them in the Config of Into", c.Table)
	case slices.ContainsFunc(g.targets[:target], shares):
		return c, fmt.Errorf("postgres: table %s: an earlier target has the same Table or Held: give each its own", c.Table)
	}
	err := relation.Check(g.targets[target].row.Type)
	if err != nil {
		return c, fmt.Errorf("postgres: table %s: its rows cannot be kept: %w", c.Table, err)
	}
	return c, nil
}

// A packer packs and unpacks the rows of one target, in one goroutine at a time.
type packer struct {
	relation.Packer
	place  any // a pointer
	row    *mirrorRow
	head   packed // its Key is the beginning of all keys
	buffer []byte
}

func (g *together) newPacker(target int) *packer {
	typ := g.targets[target].row
	c, unfit := g.config(target)
	p := &packer{place: reflect.New(typ.Type).Interface(), head: packed{Packing: g.packing, Target: target}}
	p.row = newMirrorRow(c, p.place)
	p.row.unfit, p.row.packing = cmp.Or(unfit, p.row.unfit), fmt.Sprintf(", packing %x", g.packing)
	if unfit == nil {
		p.Packer = relation.NewPacker(typ, p.row.place)
	}
	p.head.Key = fmt.Appendf(nil, "%q ", c.Table)
	if len(c.Key) == 0 {
		p.head.Key = fmt.Appendf(nil, "%c%x %q ", repeatsMark, g.packing, c.Table)
	}
	return p
}

// pack packs the row in the place. Its panic makes that a bad row.
func (p *packer) pack() packed {
	err := p.row.unfit
	p.buffer = append(p.buffer[:0], p.head.Key...)
	if len(p.row.Key) > 0 {
		p.buffer, err = p.row.appendKey(p.buffer)
	}
	key := len(p.buffer)
	if err == nil {
		p.buffer, err = p.Pack(p.buffer)
	}
	if err != nil {
		panic(err)
	}
	both := slices.Clone(p.buffer)
	return packed{p.head.Packing, p.head.Target, both[:key], both[key:]}
}

// NewKey implements table.Mirror.
func (g *together) NewKey() func([]byte, packed) ([]byte, error) {
	return func(dst []byte, p packed) ([]byte, error) {
		dst = append(dst, p.Key...)
		if g.Repeats(p.Key) {
			dst = append(dst, p.Row...)
		}
		return dst, nil
	}
}

// Repeats implements relation.Mixed.
func (*together) Repeats(key []byte) bool { return len(key) > 0 && key[0] == repeatsMark }

// Keyless implements relation.Asker.
func (*together) Keyless() bool { return false }

// Watch implements relation.Asker.
func (g *together) Watch(job, step string) relation.Watch {
	return newWatch(g.shared, g.board, sinkName{job, step})
}

// New implements stream.Sink.
func (g *together) New() stream.Writer[tables.Write[packed]] {
	w := &togetherWriter{packing: g.packing}
	var rows []*mirrorRow
	for i := range g.targets {
		w.packers = append(w.packers, g.newPacker(i))
		rows = append(rows, w.packers[i].row)
	}
	w.core = newMirrorWriter(rows, g.board)
	w.mirrorMethods = w.core
	return w
}

type togetherWriter struct {
	mirrorMethods
	core    *sink.Writer
	packing uint64
	packers []*packer
}

// Write implements stream.Writer.
func (w *togetherWriter) Write(ctx context.Context, v tables.Write[packed]) error {
	one := write{op: v.Op, serial: v.Serial, rows: v.Rows}
	one.foreign = one.changes() && v.Row.Packing != w.packing
	if one.changes() && !one.foreign {
		one.target = v.Row.Target
		if err := w.packers[one.target].Unpack(v.Row.Row); err != nil {
			return err
		}
	}
	return putWrite(ctx, w.core, one, v.Key)
}
