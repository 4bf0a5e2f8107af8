package natslog

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// This file tells whether the last entry that a server finds of a task is its newest. If it is not, the others still
// make a history, of an earlier moment. Three things show that:
//
//   - The server counts entries of the task, and finds no last one: its checksum is wrong.
//   - The server reports later entries as lost: it has cut a file where it could not read on.
//   - An audit has noted a later entry, which was synced. No purge removes the newest entry of a task.
//
// None of them follows from a power cut, which takes only entries that were not synced. The server cuts those off at
// its start, and does not know their numbers. But a server that was killed also reports entries as lost that it has
// purged: see maybePurged.

// unreadableFor is how long a server may find no last entry of a task before that is damage. It answers the same
// while it stops, or cannot open a file.
const unreadableFor = 10 * time.Second

// newest is last for a task. It fails if the servers hold entries of the task, and cannot read the last.
func (l *Log) newest(ctx context.Context, task msgid.Alias) (entry, error) {
	for began := time.Now(); ; {
		e, err := l.last(ctx, task)
		if err != nil || e.Pos != 0 {
			return e, err
		}
		info, err := l.describe(ctx, l.subject(task))
		if err != nil || len(info.State.Subjects) == 0 {
			return entry{}, err
		}
		if time.Since(began) > unreadableFor {
			return entry{}, &checkpoint.DamagedError{Alias: task, What: "NATS holds its newest entry, and cannot read it"}
		}
		pause := time.Millisecond + time.Since(began)/4 // the first entry may have come just now
		if err := retry.Sleep(ctx, pause); err != nil {
			return entry{}, l.readError(unanswered(err))
		}
	}
}

// describe asks the leader for the stream's state, with the number of entries of each subject that a filter selects.
func (l *Log) describe(ctx context.Context, filter string) (*jetstream.StreamInfo, error) {
	ctx, cancel := l.limit(ctx)
	defer cancel()
	var info jetstream.StreamInfo
	api := l.api()
	if l.Replicas() > 1 { // a question is lost with a leader
		api.Request = l.request
	}
	if err := api.Ask(ctx, "STREAM.INFO", map[string]string{"subjects_filter": filter}, &info); err != nil {
		return nil, l.readError(l.unheard(ctx, err))
	}
	return &info, nil
}

// A witness keeps the evidence against the only replica of a log.
type witness struct {
	turn     chan struct{} // its holder owns the other fields
	evidence evidence
	asked    time.Time              // when the question for the evidence was sent
	passed   map[msgid.Alias]passed // one for each task at most
}

// passed is a last entry that the evidence has confirmed.
type passed struct {
	pos checkpoint.Pos
	at  time.Time
}

// passedFor is how long the same or a later entry needs no new evidence. A standby asks many times a second.
const passedFor = time.Second

// checkNewest fails if there is evidence that a task had a later entry than e.
func (l *Log) checkNewest(ctx context.Context, task msgid.Alias, e entry) error {
	if l.Replicas() > 1 {
		return nil
	}
	read := time.Now() // the server may have cut the file only when it looked for e
	w := &l.witness
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return l.readError(unanswered(ctx.Err()))
	}
	before := w.passed[task]
	if read.Sub(before.at) > passedFor || e.Pos < before.pos {
		if !w.asked.After(read) { // else tasks that restore together share the answer
			asked := time.Now()
			found, err := l.gather(ctx)
			if err != nil {
				return err
			}
			w.evidence, w.asked = found, asked
		}
		if err := l.judge(w.evidence, task, e); err != nil {
			return err
		}
	}
	w.passed[task] = passed{e.Pos, read}
	return nil
}

// evidence is what the server and earlier audits say about the log's losses.
type evidence struct {
	noted   auditNote
	lost    checkpoint.Pos // the server has lost the entries from here on, or some of them; 0: none
	dropped uint64         // bytes that it has cut off its files, also those of a torn tail
	at      time.Time      // by the server's clock
	pending bool           // the log is a Successor that has not succeeded
}

// gather asks for the evidence.
func (l *Log) gather(ctx context.Context) (evidence, error) {
	info, err := l.describe(ctx, "")
	if err != nil {
		return evidence{}, err
	}
	found := evidence{at: info.TimeStamp, pending: LifeOf(info.Config.Metadata).Instance != l.instance}
	err = json.Unmarshal([]byte(info.Config.Metadata[auditKey]), &found.noted)
	if err != nil || found.noted.Instance != l.instance {
		found.noted = auditNote{Instance: l.instance, Dropped: found.noted.Dropped}
	}
	if !l.api().ListsHoles(info.State) {
		return found, nil
	}
	ctx, cancel := l.limit(ctx)
	defer cancel()
	loss, err := l.api().Lost(ctx)
	if err != nil {
		return evidence{}, l.readError(l.unheard(ctx, err))
	}
	purged, err := l.maybePurged(ctx, loss)
	if err != nil {
		return evidence{}, err
	}
	if !purged {
		found.lost, found.dropped = lastRun(loss), loss.Bytes
	}
	return found, nil
}

// recounts is how often maybePurged tries to count the entries of a log that changes meanwhile.
const recounts = 20

// maybePurged reports whether a purge explains the entries that the server reports as lost.
//
// The server writes the index of its files every two minutes. If it is killed, its next start reports each file that a
// purge has removed since then. It goes on to count the entries of each subject anew. It does not when it cuts a file
// while it runs, so after that the subjects have more entries than the stream.
func (l *Log) maybePurged(ctx context.Context, loss jsapi.Loss) (bool, error) {
	if len(loss.Msgs) == 0 {
		return false, nil
	}
	for range recounts {
		info, err := l.describe(ctx, l.subjects())
		if err != nil {
			return false, err
		}
		state := info.State
		if slices.Max(loss.Msgs) >= state.LastSeq { // no purge takes the end of the log
			return false, nil
		}
		var counted uint64
		for _, n := range state.Subjects {
			counted += n
		}
		if counted == state.Msgs {
			return true, nil
		}
		// The server counts the subjects a moment after the stream, and tasks may append or purge in between.
		later, err := l.describe(ctx, "")
		if err != nil {
			return false, err
		}
		appended := later.State.LastSeq - state.LastSeq
		if counted > state.Msgs+appended || appended == 0 && later.State.Msgs == state.Msgs {
			return false, nil
		}
	}
	return false, l.readError(unanswered(errors.New("it changes too fast to count its entries")))
}

// lastRun returns where the last run of consecutive lost entries begins; 0 if there is none. The server may give
// those positions again, and goes on reporting them. So an entry within the run has been written since.
func lastRun(loss jsapi.Loss) checkpoint.Pos {
	first := uint64(0)
	for _, seq := range slices.Backward(loss.Msgs) {
		if first != 0 && seq != first-1 {
			break
		}
		first = seq
	}
	return checkpoint.Pos(first)
}

// judge fails if the evidence shows that a task had a later entry than e.
func (l *Log) judge(found evidence, task msgid.Alias, e entry) error {
	if e.Pos == 0 && l.Life().Start != nil { // it begins from a savepoint, whatever the stream has held
		return nil
	}
	if e.Pos < found.lost {
		const what = "NATS reports entries as lost, and the task's newest may be among them"
		return &checkpoint.DamagedError{Alias: task, Near: found.lost, What: what}
	}
	if least := found.noted.Least[task.String()]; least.after(e) {
		const what = "its entries end earlier than they did, and no power cut explains that"
		return &checkpoint.DamagedError{Alias: task, Near: least.Pos, What: what}
	}
	return nil
}
