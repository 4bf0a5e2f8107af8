package disk

import (
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// format is part of the stored format, since bases are pebble's files: to raise it, raise
// stored.Manifest. It is the first one whose checksums cover all of a table.
const format = pebble.FormatTableFormatV6

// tableSize is the target; pebble makes tables of up to twice that.
const tableSize = 8 << 20

// compactedSublevels is how many overlapping tables level 0 gathers for a compaction. Each costs a read
// a look at its filter. With fewer, each compaction rewrites the next level for few new rows.
const compactedSublevels = 16

func options(fs *files, memory int64) *pebble.Options {
	o := &pebble.Options{
		FS:                 fs,
		FormatMajorVersion: format,
		DisableWAL:         true,   // the changelog is that
		CacheSize:          memory, // memtables count against it
		MemTableSize:       uint64(min(max(memory/4, 256<<10), 256<<20)),

		// A write that pebble stalls never returns if the disk has failed. See engine.throttle.
		MemTableStopWritesThreshold: math.MaxInt32,
		L0StopWritesThreshold:       math.MaxInt32,

		L0CompactionThreshold:      2 * compactedSublevels,
		L0CompactionFileThreshold:  256,
		LBaseMaxBytes:              256 << 20,
		CompactionConcurrencyRange: func() (int, int) { return 1, 2 },
		MaxManifestFileSize:        256 << 10, // it is in memory, and in each base
		MaxOpenFiles:               4096,

		DisableConsistencyCheck: true, // load has checked each size, or the table is still to come

		Logger: logger{fs},
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) { fs.fail(err) },
			DataCorruption:  func(info pebble.DataCorruptionInfo) { fs.fail(info.Details) },
		},
	}
	o.Experimental.ReadSamplingMultiplier = -1 // what a read has compacted would be uploaded again
	o.Experimental.FileCacheShards = 1
	o.Experimental.SpanPolicyFunc = span
	for i := range o.Levels {
		o.TargetFileSizes[i] = tableSize
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		o.Levels[i].Compression = func() *sstable.CompressionProfile { return sstable.SnappyCompression }
	}
	// The last level has most keys. Its filters would outgrow the memory, and then each lookup would read one whole.
	o.Levels[len(o.Levels)-1].FilterPolicy = pebble.NoFilterPolicy
	return o
}

// span returns where the table that begins with a key must end. Entry numbers ascend, and so do the
// keys of many maps. A table of such rows alone overlaps no older one, and is never written again.
func span(first []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	switch {
	case len(first) > 1 && first[1] < math.MaxUint8:
		end = []byte{first[0], first[1] + 1}
	case len(first) > 0 && first[0] < math.MaxUint8:
		end = []byte{first[0] + 1}
	}
	return pebble.SpanPolicy{}, end, nil
}

// A logger ends the engine where pebble's own would end the process.
type logger struct{ fs *files }

func (logger) Infof(string, ...any)  {}
func (logger) Errorf(string, ...any) {}

func (l logger) Fatalf(format string, args ...any) { l.fs.fail(fmt.Errorf(format, args...)) }
