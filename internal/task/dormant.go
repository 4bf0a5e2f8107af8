package task

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/topology"
)

// remains are what a task keeps beside the state of its steps; see savepoint.Remains. It holds them
// in its keyed state, as the blocks of a savepoint of their own. So snapshots, standbys and restores
// treat them as any other state. They never change after the import.
type remains struct {
	blocks   *keyed.Map // a []byte for each uint64 from 0; a state.Map would be compiled into every program
	count    uint64
	manifest savepoint.Manifest
}

// keeperOf returns the task that keeps the state of removed steps: the first one of a source.
func keeperOf(plan *topology.Plan) *topology.Task {
	for _, op := range plan.Operators {
		if op.Spout != nil && !op.System {
			return op.Tasks[0]
		}
	}
	return nil
}

// importRemains copies the task's remains out of Config.Start.
func (d *savepoints) importRemains(was *savepoint.Manifest, now []savepoint.Declared, choices savepoint.Choices) error {
	if d.cfg.Task.Alias.Index != 0 {
		return nil
	}
	left := savepoint.RemainsOf(was, now, choices, d.cfg.Task == keeperOf(d.cfg.Plan))
	if len(left.Names) == 0 && !left.HasHistory() {
		return nil
	}
	blocks, err := d.openRemains()
	if err != nil {
		return err
	}
	kept := &remains{blocks: blocks}
	out := savepoint.NewWriter(new(savepoint.Manifest), savepoint.Options{
		Task: keyed.Remains, Tasks: 1, MaxBlock: keyed.RemainsBlock, Put: kept.put,
	})
	if err := d.copyEntries(left.Names, out); err != nil {
		return err
	}
	out.End(&left.Manifest)
	d.remains = kept
	return kept.readManifest(d.ctx)
}

// copyEntries writes the entries that some steps have in Config.Start, under the names that they get.
func (d *savepoints) copyEntries(names map[string]string, out *savepoint.Writer) error {
	if len(names) == 0 {
		return nil
	}
	r := d.cfg.Start.Reader(slices.Sorted(maps.Keys(names)))
	r.OnEntry = func(e *savepoint.Entry) error {
		e.Step = names[e.Step]
		out.Add(e)
		return nil
	}
	return r.Read(d.ctx, d.cfg.Start.Blocks)
}

// restoreRemains opens those that the task's snapshot has, if any.
func (d *savepoints) restoreRemains() error {
	if !slices.Contains(d.snapshots.store.Unopened(), keyed.Remains) {
		return nil
	}
	blocks, err := d.openRemains()
	if err != nil {
		return err
	}
	d.remains = &remains{blocks: blocks, count: uint64(blocks.Len())}
	return d.remains.readManifest(d.ctx)
}

func (d *savepoints) openRemains() (*keyed.Map, error) {
	return (*keyed.Store)(d.snapshots.store).Open(keyed.Remains, reflect.TypeOf(uint64(0)), reflect.TypeOf([]byte(nil)))
}

func (k *remains) put(block []byte) {
	number := k.count
	value := k.blocks.Entry(k.blocks.Probe(unsafe.Pointer(&number)))
	*(*[]byte)(value) = block
	k.count++
}

// block returns the block of a number. If it is missing that is nil, which a savepoint.Reader rejects.
func (k *remains) block(number uint64) []byte {
	value := k.blocks.Get(k.blocks.Probe(unsafe.Pointer(&number)))
	if value == nil {
		return nil
	}
	return *(*[]byte)(value)
}

func (k *remains) readManifest(ctx context.Context) error {
	r := savepoint.Reader{Steps: []string{}}
	if err := r.Read(ctx, k); err != nil {
		return fmt.Errorf("read the dormant state: %w", err)
	}
	k.manifest = r.Manifest
	return nil
}

// Read implements savepoint.Blocks.
func (k *remains) Read(context.Context, []string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for n := range k.count {
			if !yield(k.block(n), nil) {
				return
			}
		}
	}
}

// A remainsCopy writes the entries of the dormant steps into a savepoint, a part at a time.
type remainsCopy struct {
	from   *remains // nil: the task has none
	next   uint64   // block
	reader savepoint.Reader
}

func newRemainsCopy(from *remains, out *savepoint.Writer) *remainsCopy {
	c := &remainsCopy{from: from}
	c.reader.OnEntry = func(e *savepoint.Entry) error {
		out.Add(e)
		return nil
	}
	return c
}

// more reports whether some entries have yet to be written.
func (c *remainsCopy) more() bool { return c.from != nil && c.next < c.from.count }

// write writes about so many bytes.
func (c *remainsCopy) write(bytes int) error {
	for bytes > 0 && c.more() {
		block := c.from.block(c.next)
		if err := c.reader.Add(block); err != nil {
			return fmt.Errorf("read the dormant state: %w", err)
		}
		c.next++
		bytes -= len(block)
	}
	return nil
}
