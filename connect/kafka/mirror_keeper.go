package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/table"
)

// A written is a Write that waits for its transaction.
type written struct {
	op           table.Op
	rows, serial int64
	record       outgoing
}

// A copyKeeper commits the writes of a mirror, as a sink.Conn and a sink.Healer.
//
// If the writes may not fit the topic, it is in doubt: it asks for the whole table by a number in its ledger, which
// the step before it watches. At the next Begin it reads the topic, and writes how that differs from the table.
type copyKeeper struct {
	txn    *txnWriter
	writer *sink.Writer
	task   bolt.Task
	form   uint32 // this program's; see ledger

	added, queued, batch []written

	mu       sync.Mutex
	topic    string // the name and the id of the sink's
	position string
	ledger   ledger
	storedAt time.Time
	held     holdings // what the open round has not met yet; nil unless it is compared with the topic
	follows  bool     // that round is not the mirror's first
	owns     bool     // all keys of the topic are the mirror's
	records  []outgoing
	// deleted has the keys whose tombstones a doubt has held back. They are the mirror's, whoever else writes there.
	deleted map[string]bool

	why     string // of a doubt that users have not been told
	doubted time.Time
	alerts  bool
}

const (
	// askEvery is how often a doubt is stored. A watch sees only what is stored after its start.
	askEvery = time.Second
	// unanswered is how long a mirror is in doubt before that is an alert.
	unanswered = time.Minute
	// unrenewed is the same for a mirror that asks for the rows only to write them in another form.
	unrenewed = time.Hour
)

// Claim implements sink.Conn.
func (k *copyKeeper) Claim(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, k.txn.sinkOptions().Timeout)
	defer cancel()
	stored, err := k.txn.Claim(ctx)
	if err != nil {
		return "", err
	}
	t, _, err := k.txn.layout(ctx, k.txn.topic)
	if err != nil {
		return "", k.txn.explainWrite("find topic "+k.txn.topic, err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.topic = k.txn.topic + "/" + topicID(t.TopicID).String()
	k.position, k.ledger = parseLedger(stored)
	l := &k.ledger
	if l.Renews {
		l.Asks, l.Renews = 0, false
	}
	l.Form = cmp.Or(l.Form, k.form)
	switch {
	case l.Asks != 0, l.Sweeps:
		k.doubt("an earlier comparison has not ended")
	case l.Holder != "" && !k.holds():
		k.doubt("it is another topic, or was recreated")
	case l.Form != k.form:
		l.Asks, l.Renews, k.doubted = rand.Uint64()|1, true, time.Now()
	}
	return k.position, nil
}

// holds reports whether the sink's topic is the one that has the rows. Brokers may gain ids.
func (k *copyKeeper) holds() bool {
	return k.ledger.Holder == k.topic || k.ledger.Holder == k.txn.topic+"/"+topicID{}.String()
}

// Queue implements sink.Conn.
func (k *copyKeeper) Queue() {
	k.queued = append(k.queued, k.added...)
	clear(k.added)
	k.added = k.added[:0]
}

// Take implements sink.Conn.
func (k *copyKeeper) Take(n int) {
	k.batch, k.queued = k.queued[:n], append(k.batch[:0], k.queued[n:]...)
	clear(k.batch[n : n+len(k.queued)])
}

// Commit implements sink.Conn.
func (k *copyKeeper) Commit(ctx context.Context, position string) (err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	defer clear(k.batch)
	committed := k.ledger
	for i := range k.batch {
		w := &k.batch[i]
		if w.op != table.Begin {
			err = k.apply(w)
		} else {
			err = k.begin(ctx, w, committed)
		}
		if err != nil {
			return err
		}
		k.ledger.Serial = w.serial
	}
	return k.store(ctx, position)
}

// begin begins a round that is the whole table. Committed is the ledger before the running Commit.
func (k *copyKeeper) begin(ctx context.Context, w *written, committed ledger) error {
	l := &k.ledger
	continues := k.holds() && k.held == nil && l.Serial != 0 && w.serial == l.Serial+1
	if continues && l.Asks == 0 {
		l.Repeats = true
		return nil
	}
	renews := continues && l.Renews
	for i := range k.records {
		k.holdBack(&k.records[i])
	}
	k.dropRecords() // the topic does not have them yet, and the table supersedes them
	*l = committed
	holds, count := k.holds(), l.Count
	k.follows = l.Holder != "" || l.Asks != 0
	held, err := readHoldings(ctx, k.txn.config, k.txn.topic)
	if bolt.IsPermanent(err) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		forgot := k.follows && (l.Holder == "" || l.Holder == noHolder)
		if holds && count > 0 && !renews || forgot {
			what := fmt.Sprintf("cannot be read (%v), so the mirror cannot find keys that the table has lost", err)
			if err := k.keepStale(what, "grant the user the ACL Read on it"); err != nil {
				return err
			}
		}
		held = holdings{}
		for key := range k.deleted {
			held[key] = holding{}
		}
	} else if err != nil {
		return err
	}
	// Others may write to the topic too. Its keys are the mirror's only if it has as many as the mirror has left there.
	k.owns = holds && int64(len(held)) == count
	*l = ledger{Holder: k.topic, Form: k.form}
	if len(held) == 0 {
		held = nil
	}
	if holds && held != nil {
		l.Count, l.Sweeps = count, true
	}
	k.held = held
	return nil
}

// keepStale returns the error of a topic that may keep keys which the table has lost, unless TakeOver accepts them.
func (k *copyKeeper) keepStale(what, remedy string) error {
	what = fmt.Sprintf("kafka: topic %s %s", k.txn.topic, what)
	switch {
	case k.txn.lenient:
	case k.txn.takeOver:
		k.writer.Notice(what + "; TakeOver leaves them there")
	default:
		return bolt.Permanent(fmt.Errorf("%s: %s, or declare the sink TakeOver to leave them there", what, remedy))
	}
	return nil
}

// holdBack notes a record that is not written, if it is a tombstone.
func (k *copyKeeper) holdBack(r *outgoing) {
	if r.key == nil || r.value != nil {
		return
	}
	if k.deleted == nil {
		k.deleted = map[string]bool{}
	}
	k.deleted[string(r.key)] = true
}

// apply takes a write that is no Begin.
func (k *copyKeeper) apply(w *written) error {
	l := &k.ledger
	switch {
	case l.Asks != 0 && !l.Renews:
		k.holdBack(&w.record)
	case !k.holds() || l.Serial != 0 && w.serial != l.Serial+1:
		k.holdBack(&w.record)
		k.doubt("it was not left so by the rounds before")
	case w.op == table.Commit:
		return k.endRound(w.rows)
	case l.Repeats:
	case k.held != nil:
		was, same := k.held.take(&w.record)
		if !was || !l.Sweeps {
			l.Count++
		}
		if !same {
			k.records = append(k.records, w.record)
		}
	default:
		k.records = append(k.records, w.record)
		switch w.op {
		case table.Insert:
			l.Count++
		case table.Delete:
			l.Count--
		}
	}
	return nil
}

// endRound ends a round after which the table has so many rows.
func (k *copyKeeper) endRound(rows int64) (err error) {
	l := &k.ledger
	for key := range k.held {
		if !k.owns && !k.deleted[key] {
			continue
		}
		k.records = append(k.records, outgoing{topic: k.txn.topic, key: []byte(key), millis: -1})
		delete(k.held, key)
		if l.Sweeps {
			l.Count--
		}
	}
	// The keys that are left are those of others if the table has all that the mirror has counted.
	unaccounted := k.follows && (!l.Sweeps || l.Count > rows)
	if len(k.held) > 0 && unaccounted {
		const what = "has %d keys that the table lacks, and the mirror cannot tell which are its own"
		err = k.keepStale(fmt.Sprintf(what, len(k.held)), "write to a new topic")
	}
	if l.Sweeps && !k.owns {
		l.Count = rows
	}
	k.held, k.deleted, l.Sweeps, l.Repeats = nil, nil, false, false
	if l.Count != rows {
		k.doubt(fmt.Sprintf("it was given %d rows, and should have %d", l.Count, rows))
	}
	return err
}

// store commits the records and the ledger with a position.
func (k *copyKeeper) store(ctx context.Context, position string) error {
	defer k.dropRecords()
	k.ledger.Step = k.writer.Step()
	if err := k.txn.Commit(ctx, k.records, k.ledger.after(position)); err != nil {
		return err
	}
	k.position, k.storedAt = position, time.Now()
	k.showDoubt()
	return nil
}

func (k *copyKeeper) dropRecords() {
	clear(k.records)
	k.records = k.records[:0]
}

// Doubt implements sink.Healer.
func (k *copyKeeper) Doubt(why string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.doubt(why)
}

func (k *copyKeeper) doubt(why string) {
	if k.task.Alias.Index != 0 { // it gets no writes
		return
	}
	l := &k.ledger
	l.Asks, l.Renews, l.Sweeps, l.Repeats = rand.Uint64()|1, false, false, false
	k.held, k.why, k.doubted = nil, why, time.Now()
}

// showDoubt tells of a new doubt, and makes an alert of one that the job does not answer.
func (k *copyKeeper) showDoubt() {
	if k.why != "" {
		k.writer.Notice(fmt.Sprintf("kafka: the mirror compares topic %s with all rows, and corrects it: %s",
			k.txn.topic, k.why))
		k.why = ""
	}
	when := ""
	switch {
	case k.ledger.Asks == 0, k.ledger.Renews && time.Since(k.doubted) < unrenewed:
	case !rules.Rules(k.task.Rules).MirrorsHeal():
		when = "drain the job and start it again, which upgrades its log"
	case time.Since(k.doubted) > unanswered:
		when = "it does so once it has computed them. If a type wraps the mirror, start with --drop-state " +
			k.writer.Step() + "-rows"
	}
	if when != "" {
		const waits = "kafka: topic %s is not up to date until the job sends all its rows: %s"
		k.writer.BadRows(1, fmt.Errorf(waits, k.txn.topic, when))
	} else if k.alerts {
		k.writer.BadRows(0, nil)
	}
	k.alerts = when != ""
}

// Due implements sink.Healer.
func (k *copyKeeper) Due() time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.ledger.Asks == 0 {
		return time.Now().Add(time.Hour)
	}
	return k.storedAt.Add(askEvery)
}

// Tend implements sink.Healer. It stores a doubt.
func (k *copyKeeper) Tend(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.store(ctx, k.position)
}

// Settle implements sink.Healer.
func (k *copyKeeper) Settle(context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.ledger.Asks == 0 || k.ledger.Renews {
		return nil
	}
	return bolt.Permanent(fmt.Errorf("kafka: topic %s may differ from the job's rows, and the input has ended: "+
		"run the job afresh, with the sink declared TakeOver", k.txn.topic))
}

// Close implements io.Closer.
func (k *copyKeeper) Close() error { return k.txn.Close() }
