package kafka

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/tuple"
)

// A targetWatch notices that a topic was recreated, and so has lost what a task had written to it. It keeps
// sums of the names and ids of these topics, which a header of each position carries to the next incarnation.
// So does each snapshot, for a sink that is AtLeastOnce then or later.
type targetWatch struct {
	mu      sync.Mutex        // held to change written, and by Known
	written []byte            // two sums for each topic, the oldest first
	places  map[uint64]int    // where written has the sum of a name
	present map[string]uint32 // the sum of the id of each topic that was checked
	checked time.Time
	step    string // of the sink
	lenient bool   // see rules.Rules.RefusesRisks

	// Only the goroutine that encodes uses these.
	met  map[string]bool // the topics of the records so far
	lags bool            // one is new since the last call of Lags
}

const (
	targetsHeader = "askback-topics"
	nameBytes     = 8 // so many that no two topics of a task have the same sum
	targetBytes   = nameBytes + 4
	headerTargets = 4096 // a position has the newest topics, and a snapshot has all
	// targetsEvery is how often a task that commits looks for a new id. Most brokers refuse its records before that.
	targetsEvery = 10 * time.Second
)

// Known implements sink.Witness.
func (w *targetWatch) Known() []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.written)
}

// Learn implements sink.Witness. A topic that the watch has keeps its id.
func (w *targetWatch) Learn(known []byte) {
	if len(known)%targetBytes != 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for target := range slices.Chunk(known, targetBytes) {
		name := binary.BigEndian.Uint64(target)
		if _, has := w.places[name]; !has {
			w.set(name, binary.BigEndian.Uint32(target[nameBytes:]))
		}
	}
}

// set notes the sums of a topic. The caller holds mu.
func (w *targetWatch) set(name uint64, id uint32) {
	if at, has := w.places[name]; has {
		binary.BigEndian.PutUint32(w.written[at+nameBytes:], id)
		return
	}
	if w.places == nil {
		w.places = map[uint64]int{}
	}
	w.places[name] = len(w.written)
	w.written = binary.BigEndian.AppendUint64(w.written, name)
	w.written = binary.BigEndian.AppendUint32(w.written, id)
}

// Check implements sink.Witness.
func (w *targetWatch) Check(step string, anew bool) error {
	w.step = step
	if anew {
		w.mu.Lock()
		w.written, w.places = nil, nil
		w.mu.Unlock()
	}
	for topic := range w.present {
		if err := w.compare(topic); err != nil {
			return err
		}
	}
	return nil
}

// Lags implements sink.Witness.
func (w *targetWatch) Lags() bool {
	lags := w.lags
	w.lags = false
	return lags
}

// meet notes the topic of a record that is being encoded.
func (w *targetWatch) meet(topic string) {
	if w.met[topic] {
		return
	}
	if w.met == nil {
		w.met = map[string]bool{}
	}
	w.met[topic], w.lags = true, true
}

// load takes what a position tells. That goes before what a snapshot has told, which may be older.
func (w *targetWatch) load(position *kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range position.Headers {
		if h.Key != targetsHeader || len(h.Value)%targetBytes != 0 {
			continue
		}
		for target := range slices.Chunk(h.Value, targetBytes) {
			w.set(binary.BigEndian.Uint64(target), binary.BigEndian.Uint32(target[nameBytes:]))
		}
	}
}

// headers returns those of the next position.
func (w *targetWatch) headers() []kgo.RecordHeader {
	if len(w.written) == 0 {
		return nil
	}
	newest := w.written[max(0, len(w.written)-headerTargets*targetBytes):]
	return []kgo.RecordHeader{{Key: targetsHeader, Value: slices.Clone(newest)}}
}

// see notes the id that a topic has now. Brokers before Kafka 2.8 have none.
func (w *targetWatch) see(topic string, id topicID) {
	if w.present == nil {
		w.present, w.checked = map[string]uint32{}, time.Now()
	}
	if id != (topicID{}) {
		w.present[topic] = crc32.ChecksumIEEE(id[:])
	}
}

// compare returns an error if the task has written to another topic of that name.
func (w *targetWatch) compare(topic string) error {
	id, known := w.present[topic]
	at, has := w.places[tuple.Hash([]byte(topic))]
	if !known || !has || binary.BigEndian.Uint32(w.written[at+nameBytes:]) == id {
		return nil
	}
	if w.lenient {
		w.write(topic)
		return nil
	}
	return bolt.Permanent(&failure.Error{
		Cause:  failure.OutputDiffers,
		Public: fmt.Sprintf("kafka: topic %s was recreated, so it lacks what sink %q has written", topic, w.step),
		Remedy: fmt.Sprintf("To go on without those records, give --write-again %s. "+
			"With that flag, a start from an earlier savepoint writes the records since then again", w.step),
	})
}

// write notes that the task writes to a topic.
func (w *targetWatch) write(topic string) {
	id, known := w.present[topic]
	if !known {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.set(tuple.Hash([]byte(topic)), id)
}

// noteTargets precedes the commit of records whose topics have been checked.
func (w *txnWriter) noteTargets(ctx context.Context, records []outgoing) error {
	if w.mirrors {
		return nil
	}
	due := time.Since(w.targets.checked) > targetsEvery
	if due {
		w.targets.checked = time.Now()
	}
	clear(w.inCommit)
	for i := range records {
		topic := records[i].topic
		if i > 0 && topic == records[i-1].topic || w.inCommit[topic] {
			continue
		}
		w.inCommit[topic] = true
		if due {
			w.renewTarget(ctx, topic)
		}
		if err := w.targets.compare(topic); err != nil {
			return err
		}
		w.targets.write(topic)
	}
	return nil
}

// renewTarget asks for the id of a topic. The commit reports an outage.
func (w *txnWriter) renewTarget(ctx context.Context, topic string) {
	t, _, err := w.layout(ctx, topic)
	if err == nil {
		w.targets.see(topic, t.TopicID)
	}
}
