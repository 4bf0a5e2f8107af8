package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/source"
)

// A tableReader makes the events of a table from all partitions of its topic:
//
//	clear  records up to the goals  end  records  end  end …
//
// It merges the partitions by timestamp. When partitions are added, keys move, and only that tells
// which of a key's records is its last.
type tableReader struct {
	*tableInput
	source.Slots
	run   *guest.Run
	load  *load // nil: a clear is due. The tracks have the places
	all   []*track
	count int64

	earlier  *load // whose records are to be read again; see readAgain
	starting bool  // no transaction ends before the records that were there at the start
	// bad has the keys whose last record gives no row, with the fields at fault; none: all.
	bad      map[string][]string
	accepted uint32 // the snapshot that noteOrigin has passed last

	into *connect.Batch[source.InPlace, tablePosition]
	at   tablePosition // behind what the running Read has added

	open     int // records since the last end
	endedAt  time.Time
	listedAt time.Time
	began    bool // this reader has begun the load
	keeps    retention
}

// A track is the cursor of one partition, with its next record.
type track struct {
	cursor
	place  // its position is the cursor's
	decode decodeFunc
	event  changeEvent // what decode has read last; nil unless the records are Debezium's
	prefix string
	head   rawRecord
	has    bool // head is the next record; it is of the first run
	now    progress
}

// A retention is what the settings of a topic say about its records.
type retention struct {
	expires    bool          // the brokers may delete the last record of a key
	compacts   bool          // they may remove a record that has a successor
	tombstones time.Duration // how long they keep these
	assumed    bool          // the brokers do not tell that, so it is their default
	asked      time.Time
}

const (
	endRecords = 4096
	endEvery   = time.Second
	// keepsUpWithin is how lately a partition must have had no unread record to count as keeping up.
	keepsUpWithin = 5 * time.Second
)

// errReload has the reader begin another load. It is permanent, so that a cursor passes it on.
var errReload = bolt.Permanent(errors.New("tombstones may be lost"))

// Read implements connect.Reader.
func (r *tableReader) Read(ctx context.Context, into *connect.Batch[source.InPlace, tablePosition]) error {
	r.into, r.at = into, tablePosition{}
	for began := r.count; ; {
		err := r.discover(ctx)
		if err == nil {
			err = r.merge(ctx)
		}
		if err == errReload {
			r.Close()
			continue
		} else if err != nil {
			return err
		}
		reached := !slices.ContainsFunc(r.all, func(t *track) bool { return t.at.Offset < t.Goal })
		rests := !slices.ContainsFunc(r.all, func(t *track) bool { return t.has || t.now < blocked })
		switch {
		case r.ends && reached: // the end of the stream ends the transaction
			into.Skip(r.settle())
			return io.EOF
		case r.ends, r.catchesUp() && !reached:
		case r.catchesUp(), r.open >= endRecords, r.open > 0 && rests, time.Since(r.endedAt) >= endEvery:
			r.load.Loaded, r.open, r.endedAt = true, 0, time.Now()
			r.starting = false
			r.mark(opEnd)
			r.firstEnd.CompareAndSwap(0, r.count)
		}
		if r.count != began {
			into.Skip(r.settle())
		}
		if r.count != began || rests && !r.catchesUp() {
			return nil
		}
		if err := r.Wait(ctx); err != nil {
			return err
		}
	}
}

// catchesUp reports whether the next transaction ends at the goals.
func (r *tableReader) catchesUp() bool { return r.starting || !r.load.Loaded }

// Wait implements connect.Waiter.
func (r *tableReader) Wait(ctx context.Context) error {
	r.c.awaitNews(ctx)
	return ctx.Err()
}

// awaitNews waits until a feed may have something new, for a short time at most.
func (c *consumer) awaitNews(ctx context.Context) {
	select {
	case <-c.news:
	case <-time.After(endEvery / 4):
	case <-ctx.Done():
	}
}

// Close implements io.Closer.
func (r *tableReader) Close() error {
	for _, t := range r.all {
		t.Close()
	}
	r.all, r.load, r.bad = nil, nil, nil
	return nil
}

// settle returns the present position, without moves.
func (r *tableReader) settle() tablePosition {
	l := *r.load
	l.Places = make([]place, len(r.all))
	for i, t := range r.all {
		l.Places[i] = t.here()
	}
	r.at = tablePosition{Count: r.count, Load: &l}
	return r.at
}

func (t *track) here() place { return place{t.at, t.Goal, t.Fresh, t.Doubt, t.Seen, t.Origin} }

// mark adds an event that is no record.
func (r *tableReader) mark(op uint8) {
	r.Reserve(1)
	(*edit)(r.Slot(0)).Op = op
	r.count++
	r.into.AddRecord(connect.Place{Prefix: r.topic + " event ", Number: r.count}, nil, source.InPlace{}, r.settle())
}

// resume goes on with a load at its places.
func (r *tableReader) resume(l *load) error {
	r.load, l.Fields = l, r.fields
	for _, p := range l.Places {
		if err := r.follow(p); err != nil {
			return err
		}
	}
	return nil
}

func (r *tableReader) follow(p place) error {
	id := partitionID{r.topic, int32(len(r.all))}
	decoder, err := r.set.format.NewDecoder()
	if err != nil {
		return bolt.Permanent(err)
	}
	t := &track{cursor: cursor{consumer: r.c, id: id, at: p.position}, place: p, prefix: fmt.Sprintf("%v@", id)}
	t.decode, err = r.set.with(decoder, id)
	if r.changes {
		t.event, _ = decoder.Of.(changeEvent)
	}
	t.passes = func(ctx context.Context, high int64) (bool, error) {
		if err := r.askRetention(ctx); err != nil || r.keeps.expires {
			return false, err
		}
		return true, r.passGap(ctx, t, high)
	}
	r.all = append(r.all, t)
	return bolt.Permanent(err)
}

// discover follows the partitions that are new, and begins a load if one is due.
func (r *tableReader) discover(ctx context.Context) error {
	if r.earlier != nil {
		if err := r.readAgain(ctx); err != nil {
			return err
		}
	}
	now, begins := time.Now(), r.load == nil
	if !begins && now.Sub(r.listedAt) < time.Second {
		return nil
	}
	m, err := r.c.describe(ctx, now.Add(-metadataGap))
	if err != nil {
		return err
	}
	topic := m.topic(r.topic)
	if topic.err != nil {
		return r.c.config.explain("read topic "+r.topic, topic.err)
	}
	from := len(r.all)
	if !begins && r.ends && r.load.Loaded { // Bounded is new, and goes by the present ends
		from = 0
	}
	if r.listedAt.IsZero() && !r.ends { // each start catches up with the present ends
		from = 0
	}
	if !begins && len(topic.leaders) > len(r.all) {
		if err := r.checkGrowth(ctx, m); err != nil {
			return err
		}
		r.load.Grown = true
	}
	ids := r.partitions(from, len(topic.leaders))
	// A goal is the high watermark: committed records may lie behind a transaction that is open.
	firsts, goals, err := r.c.ranges(ctx, m, ids)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if int(id.number) == len(r.all) {
			p := place{position: position{Epoch: -1, Topic: topic.id, End: -1}, Fresh: now.UnixMilli()}
			if begins && firsts[id] > 0 { // else all records are due, and the cursor misses those that are gone
				p.Offset, err = firsts[id], r.checkBeginning(ctx, id, firsts[id])
			}
			if err = cmp.Or(err, r.follow(p)); err != nil {
				return err
			}
		}
		r.all[id.number].Goal = goals[id]
	}
	if r.listedAt = now; begins {
		r.load, r.began = &load{Topic: r.topic, Layout: r.layout, Fields: r.fields}, true
		r.mark(opClear)
	}
	r.load.Loaded, r.at = r.load.Loaded && !r.ends, tablePosition{}
	return nil
}

// checkGrowth precedes the reading of added partitions, with which keys move. A table that keeps up applies a key's
// records as they come. In a backlog only timestamps would tell which one is the last, and producers choose those.
func (r *tableReader) checkGrowth(ctx context.Context, m *metadata) error {
	_, ends, err := r.c.ranges(ctx, m, r.partitions(0, len(r.all)))
	if err != nil {
		return err
	}
	lags := func(t *track) bool {
		keepsUp := !r.starting && time.Since(time.UnixMilli(t.Fresh)) < keepsUpWithin
		return !keepsUp && t.at.Offset < ends[t.id]
	}
	if !slices.ContainsFunc(r.all, lags) {
		return nil
	}
	return r.risk("has unread records, and partitions were added to its topic, so only timestamps tell the last "+
		"record of a key that has moved", newTopic)
}

const newTopic = "write all rows to a new topic and read that"

// risk returns the error of a table that could differ from what was written. Under AcceptLoss it only warns.
func (r *tableReader) risk(what, remedy string) error {
	what = fmt.Sprintf("kafka: table %q %s", r.name, what)
	switch {
	case r.c.lenient:
	case r.c.acceptLoss:
		r.run.Warn(what+"; AcceptLoss goes on", "topic", r.topic)
	default:
		return bolt.Permanent(fmt.Errorf("%s: %s, or declare kafka.AcceptLoss", what, remedy))
	}
	return nil
}

// checkBeginning refuses a partition from which retention may have deleted rows.
func (r *tableReader) checkBeginning(ctx context.Context, id partitionID, first int64) error {
	if err := r.askRetention(ctx); err != nil || !r.keeps.expires {
		return err
	}
	what := fmt.Sprintf("kafka: offsets 0 to %d of partition %v were deleted, as by retention, so the table may lack rows", first-1, id)
	if !r.c.acceptLoss {
		return bolt.Permanent(errors.New(what + ": write all rows to a topic with cleanup.policy=compact, or declare kafka.AcceptLoss"))
	}
	r.run.Warn(what + "; AcceptLoss goes on")
	return nil
}

func (r *tableReader) askRetention(ctx context.Context) error {
	if time.Since(r.keeps.asked) < policyEvery {
		return nil
	}
	configs, err := topicConfigs(ctx, r.c.client, r.topic, "cleanup.policy", "delete.retention.ms")
	if err != nil && !untold(err) {
		return r.c.config.explain("read the settings of topic "+r.topic, err)
	}
	millis, err := strconv.ParseInt(configs["delete.retention.ms"], 10, 64)
	if err != nil {
		millis = (24 * time.Hour).Milliseconds()
	}
	policy := strings.TrimSpace(configs["cleanup.policy"])
	tombstones := time.Duration(min(millis, 1<<42)) * time.Millisecond
	r.keeps = retention{policy != "compact", policy != "delete", tombstones, err != nil, time.Now()}
	return nil
}

// merge adds records for as long as it is known which one is the earliest.
func (r *tableReader) merge(ctx context.Context) error {
	for _, t := range r.all {
		if err := r.peek(ctx, t); err != nil {
			return err
		}
	}
	limit := sizes.GivenLimitOf(ctx)
	for records, bytes := r.into.Room(); records > 0 && bytes > 0; records-- {
		var first *track
		for _, t := range r.all {
			if !t.has && t.now < blocked {
				return nil
			} else if t.has && (first == nil || t.head.millis < first.head.millis) {
				first = t
			}
		}
		if first == nil {
			return nil
		}
		if r.at.Load == nil {
			r.settle()
		}
		bytes -= len(first.head.key) + len(first.head.value)
		if err := r.add(ctx, first, limit); err != nil {
			return err
		}
		if err := r.peek(ctx, first); err != nil {
			return err
		}
	}
	return nil
}

// peek finds the next record of a partition, if that has come.
func (r *tableReader) peek(ctx context.Context, t *track) (err error) {
	for !t.has {
		if r.ends && t.at.Offset >= t.Goal {
			t.now = caughtUp
			return nil
		}
		if len(t.runs) == 0 {
			if t.now, err = t.advance(ctx); err == io.EOF {
				return bolt.Permanent(fmt.Errorf("kafka: partition %v no longer exists%s", t.id, r.c.orElse))
			} else if err != nil || len(t.runs) == 0 && t.feed != nil {
				if _, heard := t.heard(); err == nil && t.now == caughtUp {
					t.Fresh = max(t.Fresh, heard.Add(-maxWait-overdue).UnixMilli())
					if t.at.Shift != 0 { // AcceptLoss has gone back, in a log that may be shorter
						t.Goal = min(t.Goal, t.at.Offset)
					}
				}
				return err
			}
			continue
		}
		run := &t.runs[0]
		if run.sparse && run.next > t.Seen {
			high, _ := t.heard()
			if err := r.passGap(ctx, t, high); err != nil {
				return err
			}
			run.sparse = false
		}
		if len(run.records) == 0 {
			r.step(t, run.next)
			t.release(t.feed, run.size)
			clear(t.runs[:1])
			t.runs, t.head = t.runs[1:], rawRecord{}
		} else if t.has = run.pop(&t.head); !t.has || t.head.offset < t.at.Offset {
			return damaged(t.at.Offset, errRecord)
		}
	}
	return nil
}

// heard returns the high watermark that the leader has told last, and when.
func (t *track) heard() (high int64, at time.Time) {
	if t.feed == nil {
		return 0, at
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.feed.high, t.feed.heard
}

// passGap deals with records that compaction has removed before they were read.
func (r *tableReader) passGap(ctx context.Context, t *track, high int64) error {
	if err := r.askRetention(ctx); err != nil {
		return err
	}
	// Each had a successor by then, which may lie behind the goal.
	if t.Goal = max(t.Goal, high); r.load.Loaded {
		t.Doubt = high
	}
	// A tombstone stays for that long after it was written, and after the row before it was last there.
	// Only a load relies on an assumed time, since another load could do no better.
	trusted := !r.keeps.assumed || !r.load.Loaded || r.c.lenient
	if trusted && time.Since(time.UnixMilli(t.Fresh)) < r.keeps.tombstones {
		return nil
	}
	if !r.load.Loaded && r.began { // the next load would fare no better
		return bolt.Permanent(fmt.Errorf("kafka: the table has been loading for longer than the delete.retention.ms of topic %s, %v, so it may miss tombstones: raise that setting",
			r.topic, r.keeps.tombstones))
	}
	keeps, err := r.keepDespiteGap(ctx, t)
	if keeps || err != nil {
		return err
	}
	r.run.Warn("kafka: the table is loaded again, since it was behind by more than delete.retention.ms, "+
		"or the brokers do not tell that setting", "partition", t.id.String())
	return errReload
}

// step moves a partition on within its first run.
func (r *tableReader) step(t *track, to int64) {
	r.count += to - t.at.Offset
	if t.at.Offset, t.at.Epoch = to, t.runs[0].epoch; r.at.Load != nil {
		r.at.Count, r.at.Moves = r.count, append(r.at.Moves, move{int(t.id.number), t.here()})
	}
}

// stopsReading reports whether an error is not about the record at which it came.
func stopsReading(ctx context.Context, err error) bool {
	return bolt.IsOutage(err) || bolt.IsPermanent(err) || err != nil && ctx.Err() != nil
}

// decode writes the event of a partition's next record into the first slot.
func (r *tableReader) decode(ctx context.Context, t *track, limit sizes.Limit) error {
	record := &t.head
	err := limit.Check(len(record.key) + len(record.value) + len(record.headers) - 1)
	if err != nil {
		return err
	}
	err = t.decode(ctx, record, r.Slot(0))
	e := (*edit)(r.Slot(0))
	switch {
	case e.Op == opClear && len(r.all) > 1:
		return errors.New("it truncates the table, and has no order among the records of other partitions: " +
			"have Debezium take a snapshot into a new topic of one partition")
	case len(e.Keep) > 0 && record.offset < t.Doubt && record.offset >= t.Seen:
		return fmt.Errorf("it lacks the large values of the fields %v, "+
			"and compaction may have removed their last change: %s", e.Keep, sendLarge)
	}
	return err
}

// add adds the next record of a partition.
func (r *tableReader) add(ctx context.Context, t *track, limit sizes.Limit) error {
	where, record := connect.Place{Prefix: t.prefix, Number: t.head.offset}, &t.head
	r.Reserve(1)
	err := r.decode(ctx, t, limit)
	if err == nil || !r.drops && !stopsReading(ctx, err) {
		err = r.judge(ctx, t, err, limit)
	}
	if stopsReading(ctx, err) {
		return fmt.Errorf("decode %s: %w", where, err)
	}
	if err != nil && !r.drops {
		return bolt.Permanent(fmt.Errorf("kafka: %s: %w; to go on without such records, declare kafka.DropUndecodable", where, err))
	}
	if t.at.Topic == (topicID{}) {
		t.at.Witness = witnessOf(record)
	}
	t.has = false
	r.open++
	if r.step(t, record.offset+1); err != nil {
		r.into.Reject(where.String(), record.value, err, r.at)
	} else {
		r.into.AddRecord(where, record.value, source.InPlace{}, r.at)
	}
	return nil
}
