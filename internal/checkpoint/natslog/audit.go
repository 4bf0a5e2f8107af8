package natslog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// AuditEvery is how often the party that has made a log calls Audit.
const AuditEvery = 30 * time.Second

// Shortened is what a user is told when Audit reports that. It happens only under Process, which declares that loss.
const Shortened = "the task log has lost its newest entries, as durability process allows: " +
	"if the NATS server had no power cut, check its disk"

// ErrShortened is the error of Audit under Options.RefuseShortened.
var ErrShortened = errors.New("the NATS server has lost the newest entries of the task log, as in a power cut")

// auditKey has the auditNote in the stream's metadata, which the server keeps apart from the entries.
const auditKey = "askback.audit"

// maxNote is the most bytes of a note: the metadata of a stream may have 128 KiB. That is enough for some 1,500 tasks.
const maxNote = 96 << 10

// An auditNote says what the log must contain. It stays true whatever a healthy server does later.
type auditNote struct {
	Instance string `json:"instance,omitempty"` // that of Life
	// Least has, by task, an entry that no power cut can take.
	Least map[string]stamp `json:"least,omitempty"`
	// Newest is the newest entry of all tasks, synced or not, and NewestOf its task.
	Newest   stamp  `json:"newest,omitzero"`
	NewestOf string `json:"newest_of,omitempty"`
	// Dropped is what the server has reported as cut off, in bytes.
	Dropped uint64 `json:"dropped,omitempty"`
}

// A stamp places an entry.
type stamp struct {
	Pos  checkpoint.Pos `json:"p"`
	Time int64          `json:"t"` // when the server got it, in nanoseconds since 1970
}

func stampOf(e entry) stamp { return stamp{e.Pos, e.at.UnixNano()} }

// after reports whether s is later than e, which may be none. Both measures must say so: a log that went back gives
// positions again, and a clock may be set back.
func (s stamp) after(e entry) bool {
	return e.Pos < s.Pos && (e.Pos == 0 || e.at.UnixNano() <= s.Time)
}

// Audit checks that the only replica of a log has the newest entry of each task, and notes in the stream's metadata how
// far each is synced. From then on Last refuses a task whose entries end earlier. Tasks may run meanwhile.
//
// It fails with a checkpoint.DamagedError, and as Read does. Shortened reports a loss since the last audit that a power
// cut would explain. With several replicas it only replaces a leader that lacks a task.
func (l *Log) Audit(ctx context.Context) (shortened bool, err error) {
	// The deadline of ctx may be that of a whole run. Without one, each request has Options.Timeout.
	unlimited, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	if l.Replicas() > 1 {
		return false, l.auditLeader(unlimited)
	}
	return l.auditOnly(unlimited)
}

// auditOnly is Audit for the only replica.
func (l *Log) auditOnly(ctx context.Context) (shortened bool, err error) {
	// Entries that a task appends from now on must not count as lost, so the note is read first.
	before, err := l.gather(ctx)
	if err != nil {
		return false, err
	}
	tasks, err := l.audited(ctx, before.noted)
	if err != nil {
		return false, err
	}
	var damage error
	newest := make([]entry, len(tasks))
	for i, task := range tasks {
		if damage != nil { // that has been waited for once
			newest[i], err = l.last(ctx, task)
		} else {
			newest[i], err = l.newest(ctx, task)
		}
		if errors.Is(err, checkpoint.ErrDamaged) {
			damage = err
		} else if err != nil {
			return false, err
		}
	}
	found, err := l.gather(ctx) // the server cuts a damaged file when it reads it
	if err != nil {
		return false, err
	}
	found.noted = before.noted
	note := auditNote{Instance: l.instance, Least: map[string]stamp{}, Dropped: found.dropped}
	for i, task := range tasks {
		name, e := task.String(), newest[i]
		least := found.noted.Least[name]
		verdict := l.judge(found, task, e)
		if verdict == nil {
			least, err = l.synced(ctx, task, e, least)
		} else if !least.after(e) {
			least = stamp{found.lost, found.at.UnixNano()} // the server forgets its losses when it stops
		}
		if err != nil {
			return false, err
		}
		damage = cmp.Or(damage, verdict)
		shortened = shortened || name == found.noted.NewestOf && found.noted.Newest.after(e)
		note.add(name, least, e)
	}
	if shortened && damage == nil && l.opt.RefuseShortened { // the note stays, so that the next start is refused too
		return false, ErrShortened
	}
	// The server also cuts off an entry that it was writing when it was killed, and has never acknowledged.
	torn := found.dropped != 0 && found.dropped != found.noted.Dropped && found.lost == 0
	shortened = shortened || torn && !l.sync.always && !l.opt.RefuseShortened
	if !found.pending {
		err = l.noteAudit(ctx, found.noted, note)
	}
	return shortened && damage == nil, cmp.Or(damage, err)
}

func (n *auditNote) add(task string, least stamp, newest entry) {
	if least.Pos != 0 {
		n.Least[task] = least
	}
	if newest.Pos > n.Newest.Pos {
		n.Newest, n.NewestOf = stampOf(newest), task
	}
}

// audited returns the tasks that have entries, or had some according to a note.
func (l *Log) audited(ctx context.Context, noted auditNote) ([]msgid.Alias, error) {
	names, err := l.Tasks(ctx)
	if err != nil {
		return nil, err
	}
	names = append(slices.AppendSeq(names, maps.Keys(noted.Least)), noted.NewestOf)
	slices.Sort(names)
	var tasks []msgid.Alias
	for _, name := range slices.Compact(names) {
		task, err := msgid.ParseAlias(name)
		if err == nil {
			tasks = append(tasks, task)
		}
	}
	return tasks, nil
}

// synced returns the newest entry of a task that no power cut can take, or known if it finds no later one.
func (l *Log) synced(ctx context.Context, task msgid.Alias, newest entry, known stamp) (stamp, error) {
	if newest.Pos == 0 {
		return known, nil
	}
	if l.sync.always || l.sync.ripe(newest) {
		return stampOf(newest), nil
	}
	ripeUntil := newest.at.Add(l.sync.age(newest) - l.SyncLag())
	e, err := l.reading(ctx, jsapi.Query{Since: ripeUntil, NextFor: l.subject(task)})
	if err == nil && e.follows != 0 && e.follows != checkpoint.End {
		e, err = l.reading(ctx, jsapi.Query{Seq: uint64(e.follows)})
	}
	if err != nil {
		return known, l.readError(err)
	}
	if e.subject != l.subject(task) || !l.sync.ripe(e) {
		return known, nil
	}
	return stampOf(e), nil
}

// noteAudit stores a note, unless it says nothing new.
func (l *Log) noteAudit(ctx context.Context, old, note auditNote) error {
	was, _ := json.Marshal(old)
	text, _ := json.Marshal(note)
	for len(text) > maxNote {
		names := slices.Sorted(maps.Keys(note.Least))
		for _, name := range names[len(names)*9/10:] {
			delete(note.Least, name)
		}
		text, _ = json.Marshal(note)
	}
	if string(text) == string(was) {
		return nil
	}
	return l.updateMetadata(ctx, func(m map[string]string, _ uint64) { m[auditKey] = string(text) })
}
