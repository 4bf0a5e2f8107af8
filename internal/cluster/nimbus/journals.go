package nimbus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
)

// Nimbus makes the journal of a webhook when its task asks, and issues a JWT for that stream alone.
// It never deletes one: after a kill it may hold acknowledged requests that no job has read.

// Keys of a journal's metadata.
const (
	journalKey   = "askback.journal"   // its owner; see cluster.Record.JournalOwner
	idleKey      = "askback.idle"      // set while it reserves only what it holds
	submittedKey = "askback.submitted" // when the job that reads it was submitted
)

// maxJournals bounds the streams that the workers of one job can have made.
const maxJournals = 32

func (t *term) journal(ctx context.Context, who sender, q *cluster.JournalRequest, r reply) error {
	if err := t.checkWorker(who, q.Slot); err != nil {
		return err
	}
	tasks, record, err := t.Core.TasksOf(q.Slot)
	if err != nil {
		return err
	}
	if err := cluster.CheckName("journal", q.Source, msgid.MaxName); err != nil {
		return cluster.CodeBadRequest.Errorf("%v", err)
	}
	if !slices.ContainsFunc(tasks, func(a msgid.Alias) bool { o := record.Spec.Operator(a.Operator); return o != nil && o.Spout }) {
		return cluster.CodeConflict.Errorf("worker %v runs no source", q.Slot)
	}
	owner := record.JournalOwner()
	for _, other := range t.Core.Logs() { // the two would delete each other's requests
		if name := other.Instance.Name(); other.JournalOwner() == owner && name != record.Instance.Name() && other.Submitted.Before(record.Submitted) {
			return cluster.CodeConflict.Errorf("topology %s has the journals of the job that began as %s: kill it; or, for another job, take another name or give the webhook a Conn", name, owner)
		}
	}
	return t.answerLater(ctx, r, pageTimeout, func(ctx context.Context) (any, error) {
		var a cluster.JournalReply
		a.Stream, a.Subjects = t.subjects.Journal(owner, q.Source)
		err := t.makeJournal(ctx, record, q, &a)
		if err == nil && t.cfg.Issuer != nil {
			a.JWT, err = t.cfg.Issuer.IssueJournal(q.Key, q.Slot, owner, q.Source, t.cfg.LoginFor)
		}
		return a, err
	})
}

// makeJournal makes a journal with as many replicas as a log, or sets the limits that are given.
func (t *term) makeJournal(ctx context.Context, record *cluster.Record, q *cluster.JournalRequest,
	a *cluster.JournalReply,
) error {
	owner := record.JournalOwner()
	if !t.journals.TryLock() { // requests are repeated, and must not take all of asyncSlots
		return errors.New("nimbus is busy with a journal")
	}
	defer t.journals.Unlock()
	all, err := allStreams(ctx, t.js)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(s *jetstream.StreamInfo) bool { return t.journalOwner(s) != owner })
	c, held := jetstream.StreamConfig{
		Name: a.Stream, Description: "Askback: journal of a webhook",
		Discard: jetstream.DiscardNew, Duplicates: q.Window, AllowDirect: true, Metadata: stored.Metadata(),
	}, int64(0)
	c.Metadata[logOwnerKey], c.Metadata[journalKey] = string(t.subjects), owner
	i := slices.IndexFunc(all, func(s *jetstream.StreamInfo) bool { return s.Config.Name == a.Stream })
	if i >= 0 {
		if err := natscluster.Stamp(ctx, t.js, a.Stream); err != nil {
			return err
		}
		c, held = all[i].Config, int64(all[i].State.Bytes)
		maps.Copy(c.Metadata, stored.Metadata()) // or an update would lower the stamp again
	} else if len(all) >= maxJournals {
		return cluster.CodeConflict.Errorf("job %s has %d journals: give further webhooks a Conn", owner, len(all))
	}
	was, idle := c, c.Metadata[idleKey] != ""
	replicas, err := t.replicas(ctx)
	if err != nil {
		return err
	}
	c.Replicas, c.MaxAge, c.Duplicates = max(c.Replicas, replicas, q.Replicas), cmp.Or(q.MaxAge, c.MaxAge), cmp.Or(q.Window, c.Duplicates)
	switch {
	case q.MaxBytes != 0 && q.MaxBytes < held:
		return cluster.CodeConflict.Errorf("the journal holds %d bytes: raise its MaxBytes of %d", held, q.MaxBytes)
	case q.MaxBytes != 0:
		c.MaxBytes = q.MaxBytes
	case i < 0 || idle:
		if c.MaxBytes, err = natscluster.Reserve(ctx, t.js, t.subjects, c.Replicas, natscluster.JournalShare); err != nil {
			return t.noRoom(ctx, natscluster.JournalShare.Least, err)
		}
		c.MaxBytes += held
	}
	delete(c.Metadata, idleKey)
	reader, submitted := c.Metadata[submittedKey], record.Submitted.UTC().Format(time.RFC3339Nano)
	if held > 0 && reader != submitted && (idle || reader != "") { // an earlier job has left it
		c.Metadata[localrun.ReadKey] = "true"
	}
	c.Metadata[submittedKey] = submitted
	c.Subjects = []string{a.Subjects + ".>"}
	if i < 0 {
		err = natscheck.Create(ctx, func() error { _, err := t.js.CreateStream(ctx, c); return err })
	} else if idle || reader != submitted || c.MaxBytes != was.MaxBytes || c.MaxAge != was.MaxAge ||
		c.Duplicates != was.Duplicates || c.Replicas != was.Replicas {
		_, err = t.js.UpdateStream(ctx, c)
	}
	if natscluster.NoRoom(err) {
		return fmt.Errorf("%w: lower the journal's MaxBytes of %d, or raise the servers' max_file_store", cluster.ErrFull, c.MaxBytes)
	}
	return err
}

// journalOwner returns the job whose journal a stream is, or "".
func (t *term) journalOwner(s *jetstream.StreamInfo) string {
	if m := s.Config.Metadata; m[logOwnerKey] == string(t.subjects) && !errors.Is(stored.CheckStamp("", m[stored.Key]), stored.ErrNewer) {
		return m[journalKey]
	}
	return ""
}

// idleJournal gives back the room that a stream has reserved, if it is the journal of a job that has ended.
func (t *term) idleJournal(ctx context.Context, s *jetstream.StreamInfo) {
	owner := t.journalOwner(s)
	if owner == "" || s.Config.Metadata[idleKey] != "" || !t.journals.TryLock() {
		return
	}
	defer t.journals.Unlock()
	records, err := inLoop(ctx, t, t.Core.Logs)
	if err != nil || slices.ContainsFunc(records, func(r *cluster.Record) bool { return r.JournalOwner() == owner }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	// A worker may still write, and a limit below the size would remove the oldest requests. So the
	// journal first takes no more, and its size is read after that.
	c := s.Config
	c.Subjects, c.Metadata[idleKey] = []string{strings.TrimSuffix(c.Subjects[0], ">") + "idle.idle"}, time.Now().UTC().Format(time.RFC3339)
	stream, err := t.js.UpdateStream(ctx, c)
	if err == nil {
		if s, err = stream.Info(ctx); err == nil {
			c.MaxBytes = int64(s.State.Bytes) + 1
			_, err = t.js.UpdateStream(ctx, c)
		}
	}
	if err != nil {
		t.log.Warn("the room of a journal is not given back", zap.String("stream", c.Name), zap.Error(err))
	}
}
