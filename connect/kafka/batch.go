package kafka

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/bolt"
)

// A run is committed records of one batch, decompressed and still in Kafka's encoding. So they take
// no more memory than their bytes, and no allocation each.
type run struct {
	records  []byte // empty for a marker or an aborted batch
	base     int64  // the offset from which those of the records count
	millis   int64  // likewise, the timestamp
	next     int64  // the offset behind the run
	size     int    // in memory
	epoch    int32
	appended bool // all records have the time millis, from the broker
	sparse   bool // offsets are missing before the batch or within it, as after compaction
}

// The layout of a batch, and its attributes.
const (
	lengthEnd, magicAt, checkedFrom = 12, 16, 21

	codecBits        = 0x07
	appendTimeBit    = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20

	runOverhead = 64
	largePart   = 4 // see unpack
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// unpacked is what a response has for one partition.
type unpacked struct {
	runs    []run
	size    int     // of the runs
	largest int     // batch, as it was sent
	growth  float64 // of the batches by decompression
}

// unpack returns the runs from an offset on that fit into room bytes, and at least one record. What
// is left out must be fetched again. With an error it returns those before the faulty batch.
//
// Response is the size of all partitions' batches. A run that refers to the response keeps all of that in memory. So it
// is a copy, unless the partition fits into the room, is a large part of the response, and has no aborted records.
func unpack(
	p *kmsg.FetchResponseTopicPartition, from int64, room, response int, d kgo.Decompressor,
) (u unpacked, err error) {
	inPlace := len(p.RecordBatches) <= room && len(p.RecordBatches) >= response/largePart &&
		len(p.AbortedTransactions) == 0
	u.growth = 1
	aborts := newAborts(p.AbortedTransactions)
	for rest := p.RecordBatches; len(rest) > magicAt && u.size < room; {
		length := int64(binary.BigEndian.Uint32(rest[lengthEnd-4:])) + lengthEnd
		if u.largest = max(u.largest, int(min(length, maxResponse))); length > int64(len(rest)) {
			break // the broker cuts the last one
		}
		var b kmsg.RecordBatch
		if magic := rest[magicAt]; magic < 2 {
			return u, bolt.Permanent(fmt.Errorf("kafka: the records at offset %d have the format of Kafka 0.10 or older: copy them to a new topic, or begin behind them with FromTime", from))
		} else if magic > 2 || b.ReadFrom(rest[:length]) != nil || uint32(b.CRC) != crc32.Checksum(rest[checkedFrom:length], castagnoli) {
			return u, damaged(from, errors.New("its header or its checksum is wrong"))
		}
		rest = rest[length:]
		r := run{base: b.FirstOffset, millis: b.FirstTimestamp, next: b.FirstOffset + int64(b.LastOffsetDelta) + 1, epoch: b.PartitionLeaderEpoch}
		hidden := aborts.hide(&b, d)
		if r.next <= from {
			continue
		}
		r.sparse = b.FirstOffset > from || b.NumRecords <= b.LastOffsetDelta
		if r.appended = b.Attributes&appendTimeBit != 0; r.appended {
			r.millis = b.MaxTimestamp
		}
		cut := false
		if !hidden && b.NumRecords > 0 {
			codec := kgo.CompressionCodecType(b.Attributes & codecBits)
			if r.records, err = d.Decompress(b.Records, codec); errors.Is(err, kgo.ErrMaxDecompress) {
				return u, bolt.Permanent(fmt.Errorf("kafka: the batch at offset %d has more than %d MiB once it is decompressed: give the producer a smaller batch.size, and begin behind it with FromTime", from, maxBatch>>20))
			} else if err != nil {
				return u, damaged(from, err)
			}
			whole := len(r.records)
			u.growth = max(1, float64(whole)/float64(length))
			if u.size > 0 && u.size+whole > room {
				break
			}
			if cut, err = r.trim(from, room); err != nil {
				return u, damaged(from, err)
			}
			if codec == kgo.CodecNone && !inPlace || len(r.records) < whole {
				r.records = bytes.Clone(r.records)
			} else if codec == kgo.CodecNone {
				r.records = slices.Clip(r.records)
			}
		}
		r.size = cap(r.records) + runOverhead
		u.runs, u.size, from = append(u.runs, r), u.size+r.size, r.next
		if cut {
			break
		}
	}
	return u, nil
}

// damaged is an outage, since the next fetch or another replica may have the batch whole.
func damaged(offset int64, cause error) error {
	return bolt.Outage(fmt.Errorf("kafka: the batch at offset %d is damaged: %v; if this lasts, make another replica the leader", offset, cause))
}

var errRecord = errors.New("a record is malformed")

// trim drops the records before an offset, and those beyond room bytes but for the first. It
// reports whether it dropped any of the latter.
func (r *run) trim(from int64, room int) (cut bool, err error) {
	var record rawRecord
	for rest := *r; r.base < from && len(rest.records) > 0; r.records = rest.records {
		if !rest.pop(&record) {
			return false, errRecord
		}
		if record.offset >= from {
			break
		}
	}
	if len(r.records) <= room {
		return false, nil
	}
	rest := *r
	for len(r.records)-len(rest.records) < room {
		if !rest.pop(&record) {
			return false, errRecord
		}
	}
	if cut = len(rest.records) > 0; cut {
		r.records, r.next = r.records[:len(r.records)-len(rest.records)], record.offset+1
	}
	return cut, nil
}

// A rawRecord refers to the bytes of its run.
type rawRecord struct {
	offset, millis int64
	key, value     []byte
	headers        []byte // their number, and each of them
}

// pop takes the first record off the run, unless it is malformed.
func (r *run) pop(into *rawRecord) bool {
	length, at := varintAt(r.records, 0)
	if length < 1 || length > int64(len(r.records)-at) {
		return false
	}
	b := r.records[:at+int(length)]
	millis, at := varintAt(b, at+1) // behind the attributes, which are not in use
	offset, at := varintAt(b, at)
	into.key, at = bytesAt(b, at)
	into.value, at = bytesAt(b, at)
	into.headers = b[min(at, len(b)):]
	headers, at := varintAt(b, at)
	for ; headers > 0 && at <= len(b); headers-- {
		_, at = bytesAt(b, at)
		_, at = bytesAt(b, at)
	}
	if at > len(b) || offset < 0 || offset >= r.next-r.base {
		return false
	}
	into.offset, into.millis = r.base+offset, r.millis
	if !r.appended {
		into.millis += millis
	}
	r.records = r.records[len(b):]
	return true
}

// varintAt returns the number at an offset of b, and the offset behind it. That is beyond len(b) if there is none.
func varintAt(b []byte, at int) (int64, int) {
	var zigzag uint64
	for shift := uint(0); at < len(b) && shift < 64; shift += 7 {
		zigzag |= uint64(b[at]&0x7f) << shift
		if at++; b[at-1] < 0x80 {
			return int64(zigzag>>1) ^ -int64(zigzag&1), at
		}
	}
	return 0, len(b) + 1
}

// bytesAt is varintAt for bytes behind their length. They are nil if that is negative.
func bytesAt(b []byte, at int) ([]byte, int) {
	n, at := varintAt(b, at)
	switch {
	case n < 0:
		return nil, at
	case n > int64(len(b)-at):
		return nil, len(b) + 1
	}
	end := at + int(n)
	return b[at:end:end], end
}

func (r *rawRecord) cloneHeaders(s *slab) []Header {
	b := kbin.Reader{Src: r.headers}
	n := b.VarintArrayLen()
	if n <= 0 {
		return nil
	}
	headers := make([]Header, n)
	for i := range headers {
		headers[i] = Header{b.VarintString(), s.clone(b.VarintBytes())}
	}
	return headers
}

// A slab copies keys with few allocations. It is small, since a key that is kept keeps all of it.
type slab []byte

func (s *slab) clone(b []byte) []byte {
	if b == nil {
		return nil
	}
	return keepBytes((*[]byte)(s), b, 512)
}

// aborts follows the aborted transactions of a response through its batches.
type aborts struct {
	ahead []kmsg.FetchResponseTopicPartitionAbortedTransaction // by their first offsets
	open  map[int64]bool                                       // by producer
}

func newAborts(all []kmsg.FetchResponseTopicPartitionAbortedTransaction) aborts {
	if len(all) == 0 {
		return aborts{}
	}
	slices.SortFunc(all, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	return aborts{all, map[int64]bool{}}
}

// hide reports whether the next batch is a marker or aborted.
func (a *aborts) hide(b *kmsg.RecordBatch, d kgo.Decompressor) bool {
	for len(a.ahead) > 0 && a.ahead[0].FirstOffset <= b.FirstOffset+int64(b.LastOffsetDelta) {
		a.open[a.ahead[0].ProducerID], a.ahead = true, a.ahead[1:]
	}
	if b.Attributes&controlBit == 0 {
		return b.Attributes&transactionalBit != 0 && a.open[b.ProducerID]
	}
	if a.open[b.ProducerID] && isAbortMarker(b, d) {
		delete(a.open, b.ProducerID)
	}
	return true
}

// isAbortMarker reports whether a control batch ends a transaction with an abort. The protocol lets a broker write
// control records of other types, which consumers must pass over, also within a transaction.
func isAbortMarker(b *kmsg.RecordBatch, d kgo.Decompressor) bool {
	records, err := d.Decompress(b.Records, kgo.CompressionCodecType(b.Attributes&codecBits))
	var first kmsg.Record
	if err != nil || first.ReadFrom(records) != nil {
		return false
	}
	var key kmsg.ControlRecordKey
	return key.ReadFrom(first.Key) == nil && key.Type == kmsg.ControlRecordKeyTypeAbort
}
