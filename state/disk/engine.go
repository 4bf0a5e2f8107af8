package disk

import (
	"fmt"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
)

// An engine implements keyed.Engine.
type engine struct {
	batch
	home *home
	fs   *files
	db   *pebble.DB

	// They serve all reads between two commits: to make one costs more than to seek with it.
	points, ranges *pebble.Iterator
	shares         [readers]share

	memtable  uint64 // bytes of one
	unchecked uint64 // bytes written since throttle has looked

	bases      int           // how many it has begun
	exact      chan struct{} // if not nil, writes wait until it is closed
	kept       []list        // what the pool has of it, the newest last; for background work
	background sync.WaitGroup
	downloads  sync.WaitGroup
	lastJob    chan struct{} // closed when all background work is done
}

func open(dir string, memory int64, label string, base []changelog.File, from changelog.Source) (keyed.Engine, error) {
	h, err := claim(dir)
	if err != nil {
		return nil, local(dir, err)
	}
	e := &engine{home: h, fs: newFiles(h, from.Wake)}
	e.later(h.removeDead)
	missing, err := e.load(label, base, changelog.Source{Fetch: from.Fetch})
	if err == nil {
		err = e.start(memory, missing, from)
	}
	if err != nil {
		e.Close()
		return nil, err
	}
	return e, nil
}

func (e *engine) start(memory int64, missing []*table, from changelog.Source) (err error) {
	loaded := e.kept != nil
	if loaded && e.kept[0].label == "" { // a checkpoint may yet turn out to be of another history
		e.later(func() { e.home.pool.keepOnly(e.kept...) })
	}
	if e.downloadAll(missing, from.Ahead+1); from.Wake == nil {
		e.downloads.Wait()
	}
	if err := e.Err(); err != nil {
		return err
	}
	o := options(e.fs, memory)
	o.ErrorIfNotExists, e.memtable = loaded, o.MemTableSize
	if e.db, err = pebble.Open(liveDir, o); err != nil && e.Err() == nil && loaded { // it reads only files that were checked
		return fmt.Errorf("%w: a base of state on disk does not open: %w", changelog.ErrDamaged, err)
	}
	return e.fs.check(err)
}

func (e *engine) Dir() string { return e.home.own }

// Size implements keyed.Engine.
func (e *engine) Size() int64 {
	if e.Err() != nil {
		return 0
	}
	return int64(e.db.Metrics().DiskSpaceUsage())
}
func (e *engine) Err() error { return e.fs.fault() }

// ready makes an iterator if need be, and reports whether there is one.
func (e *engine) ready(it **pebble.Iterator) bool {
	if *it == nil {
		var err error
		*it, err = e.db.NewIter(nil)
		e.fs.fail(err)
	}
	return *it != nil
}

func (e *engine) Get(key []byte) ([]byte, bool) {
	if !e.ready(&e.points) {
		return nil, false
	}
	return e.seek(e.points, key)
}

func (e *engine) seek(it *pebble.Iterator, key []byte) ([]byte, bool) {
	if !it.SeekPrefixGE(key) { // a key's prefix is all of it
		e.fs.fail(it.Error())
		return nil, false
	}
	value, err := it.ValueAndErr()
	return value, e.fs.check(err) == nil
}

func (e *engine) Scan(from, to []byte, yield func(key, value []byte) bool) {
	if !e.ready(&e.ranges) {
		return
	}
	it := e.ranges
	it.SetBounds(from, to)
	for ok := it.SeekGE(from); ok; ok = it.Next() {
		if value, err := it.ValueAndErr(); e.fs.check(err) != nil || !yield(it.Key(), value) {
			return
		}
	}
	e.fs.fail(it.Error())
}

func (e *engine) closeIterators() {
	for _, it := range []*pebble.Iterator{e.points, e.ranges} {
		if it != nil {
			e.fs.fail(it.Close())
		}
	}
	e.points, e.ranges = nil, nil
}

func (e *engine) DeleteRange(from, to []byte) {
	e.Commit()
	b := e.db.NewBatch()
	e.fs.fail(b.DeleteRange(from, to, nil))
	e.apply(b)
}

func (e *engine) Commit() {
	if e.closeIterators(); len(e.writes) == 0 {
		return
	}
	b := e.db.NewBatch()
	for _, w := range e.sorted() {
		if w.deletes {
			e.fs.fail(b.Delete(w.key(), nil))
		} else {
			e.fs.fail(b.Set(w.key(), w.value(), nil))
		}
		if uint64(b.Len()) > min(e.memtable/16, 256<<10) { // pebble makes a memtable of a large batch
			e.apply(b)
			b = e.db.NewBatch()
		}
	}
	e.apply(b)
	e.reset()
}

func (e *engine) apply(b *pebble.Batch) {
	if e.exact != nil {
		<-e.exact
		e.exact = nil
	}
	if e.unchecked += uint64(b.Len()); e.unchecked > e.memtable/8 {
		e.throttle()
	}
	if e.Err() == nil {
		e.fs.fail(b.Commit(pebble.NoSync))
	}
	e.fs.fail(b.Close())
}

// mostSublevels is how many overlapping tables of level 0 a read may have to ask.
const mostSublevels = 2 * compactedSublevels

// throttle waits while flushes or compactions are behind, unless they have failed. It waits only for
// work that is under way: tables that each overlap the next make many sublevels, and no compaction.
func (e *engine) throttle() {
	for e.unchecked = 0; e.Err() == nil; time.Sleep(2 * time.Millisecond) {
		m := e.db.Metrics()
		flushes := m.MemTable.Size > 2*e.memtable && m.Flush.NumInProgress > 0
		if compacts := m.Levels[0].Sublevels > mostSublevels && m.Compact.NumInProgress > 0; !flushes && !compacts {
			return
		}
	}
}

// later runs a job in the background after those before it, and returns what is closed at its end.
func (e *engine) later(job func()) chan struct{} {
	before, done := e.lastJob, make(chan struct{})
	e.lastJob = done
	e.background.Go(func() {
		defer close(done)
		if before != nil {
			<-before
		}
		job()
	})
	return done
}

// Close does not wait for a flush or a compaction: their next write fails.
func (e *engine) Close() {
	e.closeIterators()
	e.fs.close()
	e.background.Wait()
	e.downloads.Wait()
	if e.db != nil {
		_ = e.db.Close() // nothing of it is used again
	}
	e.home.leave()
}
