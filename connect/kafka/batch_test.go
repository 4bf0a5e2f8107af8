package kafka

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/askback/askback/bolt"
)

func appendTestBatch(dst []byte, b kmsg.RecordBatch, records ...kmsg.Record) []byte {
	for _, r := range records {
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b.Records = r.AppendTo(b.Records)
	}
	b.Magic, b.NumRecords = 2, int32(len(records))
	return append(dst, sealTestBatch(b.AppendTo(nil))...)
}

func sealTestBatch(b []byte) []byte {
	binary.BigEndian.PutUint32(b[lengthEnd-4:], uint32(len(b)-lengthEnd))
	binary.BigEndian.PutUint32(b[checkedFrom-4:], crc32.Checksum(b[checkedFrom:], castagnoli))
	return b
}

// Whatever the room, the runs have the records that franz-go's consumer finds, each once.
func TestUnpackAgreesWithFranzGo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p kmsg.FetchResponseTopicPartition
		offset, began := int64(0), map[int64]int64{}
		for range rapid.IntRange(1, 12).Draw(t, "batches") {
			b := kmsg.RecordBatch{FirstOffset: offset, FirstTimestamp: 1000, MaxTimestamp: 5000, ProducerID: rapid.Int64Range(-1, 1).Draw(t, "producer")}
			first, open := began[b.ProducerID]
			var records []kmsg.Record
			if open && rapid.Bool().Draw(t, "ends") {
				b.Attributes, records = controlBit|transactionalBit, []kmsg.Record{{Key: []byte{0, 0, 0, 1}}}
				if delete(began, b.ProducerID); rapid.Bool().Draw(t, "aborts") {
					records[0].Key[3] = 0
					p.AbortedTransactions = append(p.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: b.ProducerID, FirstOffset: first})
				}
			} else if b.ProducerID >= 0 && rapid.IntRange(0, 3).Draw(t, "other control record") == 0 {
				b.Attributes, records = controlBit|transactionalBit, []kmsg.Record{{Key: []byte{0, 0, 0, 9}}}
				if !open {
					began[b.ProducerID] = offset
				}
			} else {
				if b.Attributes = rapid.SampledFrom([]int16{0, appendTimeBit}).Draw(t, "time"); b.ProducerID >= 0 {
					if b.Attributes |= transactionalBit; !open {
						began[b.ProducerID] = offset
					}
				}
				b.LastOffsetDelta = rapid.Int32Range(0, 8).Draw(t, "last")
				for delta := range b.LastOffsetDelta + 1 {
					if n := rapid.IntRange(-2, 90).Draw(t, "bytes"); n > -2 { // or it is compacted
						records = append(records, kmsg.Record{OffsetDelta: delta, TimestampDelta64: int64(n), Key: []byte("k")})
						if n >= 0 {
							records[len(records)-1].Value = make([]byte, n)
						}
					}
				}
			}
			p.RecordBatches, offset = appendTestBatch(p.RecordBatches, b, records...), offset+int64(b.LastOffsetDelta)+1
		}
		from, room := rapid.Int64Range(0, offset).Draw(t, "from"), rapid.IntRange(1, 1000).Draw(t, "room")
		show := func(offset, millis int64, key, value []byte) string {
			return fmt.Sprint(offset, millis, key, len(value), value == nil)
		}
		var got, want []string
		theirs, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{IsolationLevel: kgo.ReadCommitted()}, &p, kgo.DefaultDecompressor(), nil)
		for _, r := range theirs.Records {
			if r.Offset >= from {
				want = append(want, show(r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value))
			}
		}
		for from < offset {
			u, err := unpack(&p, from, room, len(p.RecordBatches), kgo.DefaultDecompressor())
			if err != nil || len(u.runs) == 0 || u.size > room+300 {
				t.Fatalf("at %d: %d runs of %d bytes, %v", from, len(u.runs), u.size, err)
			}
			for _, run := range u.runs {
				for r := new(rawRecord); run.pop(r); {
					got = append(got, show(r.offset, r.millis, r.key, r.value))
				}
				from = run.next
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("got  %q\nwant %q", got, want)
		}
	})
}

// A small part of a response must not keep the rest in memory.
func TestUnpackCopiesASmallPart(t *testing.T) {
	for others, wantCopy := range map[int]bool{0: false, 10_000: true} {
		b := appendTestBatch(nil, kmsg.RecordBatch{}, kmsg.Record{Value: []byte("some value")})
		p := &kmsg.FetchResponseTopicPartition{RecordBatches: b}
		u, err := unpack(p, 0, 1000, len(b)+others, kgo.DefaultDecompressor())
		clear(b)
		if err != nil || strings.Contains(string(u.runs[0].records), "some value") != wantCopy {
			t.Errorf("beside %d other bytes: %+v, %v; want a copy: %v", others, u.runs, err, wantCopy)
		}
	}
}

func TestUnpackRefuses(t *testing.T) {
	for want, spoil := range map[string]func([]byte){
		"checksum is wrong":    func(b []byte) { b[len(b)-2]++ },
		"format of Kafka 0.10": func(b []byte) { b[magicAt] = 1 },
		"is damaged: gzip":     func(b []byte) { b[checkedFrom+1] = byte(kgo.CodecGzip); sealTestBatch(b) },
	} {
		b := appendTestBatch(nil, kmsg.RecordBatch{}, kmsg.Record{Value: []byte("some value")})
		spoil(b)
		_, err := unpack(&kmsg.FetchResponseTopicPartition{RecordBatches: b}, 0, 1000, len(b), kgo.DefaultDecompressor())
		if !bolt.IsOutage(err) && !bolt.IsPermanent(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(appendTestBatch(nil, kmsg.RecordBatch{LastOffsetDelta: 1}, kmsg.Record{Value: []byte("v")},
		kmsg.Record{OffsetDelta: 1, Headers: []kmsg.Header{{Key: "h"}}}), uint8(1), uint8(4))
	f.Fuzz(func(t *testing.T, b []byte, from, room uint8) {
		if b = slices.Clone(b); len(b) > checkedFrom+1 {
			b[checkedFrom+1] &^= codecBits
			sealTestBatch(b)
		}
		p := &kmsg.FetchResponseTopicPartition{RecordBatches: b}
		u, _ := unpack(p, int64(from), 1+int(room), len(b), kgo.DefaultDecompressor())
		for _, run := range u.runs {
			if run.next <= int64(from) {
				t.Errorf("a run ends at %d, and is asked for from %d", run.next, from)
			}
			for r := new(rawRecord); run.pop(r); {
				r.cloneHeaders(new(slab))
			}
		}
	})
}

func TestHangingTransactionIsAnOutage(t *testing.T) {
	c := cursor{consumer: &consumer{blocked: map[partitionID]blockage{}}, feed: &feed{progress: blocked, stable: 5}}
	for _, step := range []struct {
		was   blockage
		hangs bool
	}{{blockage{}, false}, {blockage{5, time.Now()}, false}, {blockage{4, time.Now().Add(-time.Hour)}, false}, {blockage{5, time.Now().Add(-time.Hour)}, true}} {
		c.blocked[c.id] = step.was
		if _, err := c.take(); bolt.IsOutage(err) != step.hangs {
			t.Errorf("after %v: %v", step.was, err)
		}
	}
}

// Snapshots hold this form.
func TestStoredPosition(t *testing.T) {
	const stored = `{"offset":7,"epoch":2,"topic":"AQIAAAAAAAAAAAAAAAAAAA","end":-1,"shift":3}`
	want, got := position{Offset: 7, Epoch: 2, Topic: topicID{1, 2}, End: -1, Shift: 3}, position{}
	if err := json.Unmarshal([]byte(stored), &got); err != nil || got != want || got.At() != 10 || got.Fingerprint() != 0x01020002 {
		t.Errorf("%+v, %v", got, err)
	}
	if text, _ := json.Marshal(want); string(text) != stored {
		t.Errorf("%s", text)
	}
}

// A run that referred to the response would keep the aborted records in memory, which its size does not count.
func TestRunBesideAbortedRecordsIsACopy(t *testing.T) {
	aborted := []kmsg.FetchResponseTopicPartitionAbortedTransaction{{ProducerID: 7, FirstOffset: 1}}
	batches := appendTestBatch(nil, kmsg.RecordBatch{ProducerID: -1}, kmsg.Record{Value: []byte("kept")})
	large := kmsg.RecordBatch{FirstOffset: 1, ProducerID: 7, Attributes: transactionalBit}
	batches = appendTestBatch(batches, large, kmsg.Record{Value: make([]byte, 16<<10)})
	p := &kmsg.FetchResponseTopicPartition{RecordBatches: batches, AbortedTransactions: aborted}
	u, err := unpack(p, 0, 1<<20, len(batches), kgo.DefaultDecompressor())
	clear(batches)
	var record rawRecord
	if err != nil || !u.runs[0].pop(&record) || string(record.value) != "kept" {
		t.Errorf("the run has %q: %v", record.value, err)
	}
}
