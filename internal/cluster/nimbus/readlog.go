package nimbus

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
)

// readLog answers with some entries of a task's log: only workers of the topology may read it themselves.
func (t *term) readLog(ctx context.Context, who sender, q *cluster.ReadLogRequest, r reply) error {
	record, err := t.Core.LogOf(q.Name, q.Task)
	if err != nil {
		return err
	}
	instance := record.Instance // the loop may change the record
	t.noteRead(who, instance, "the task log of "+q.Task.Operator)
	return t.answerLater(ctx, r, requestTimeout, func(ctx context.Context) (any, error) {
		page, err := t.readPage(ctx, instance, q)
		if errors.Is(err, checkpoint.ErrGone) {
			err = &cluster.RequestError{Code: cluster.CodeNotFound, Text: fmt.Sprintf("topology %s has no task log any more: it was removed when the topology ended", q.Name)}
		}
		return page, err
	})
}

// longestID is that of a file, in bytes of text.
const longestID = 48

// readPage reads the log of a task from a position on, as much as fits into an answer.
func (t *term) readPage(ctx context.Context, i cluster.Instance, q *cluster.ReadLogRequest) (*cluster.ReadLogReply, error) {
	log, err := natslog.Open(ctx, t.nc, natslog.Options{Prefix: string(t.subjects), Topology: string(i), Attach: true})
	if err != nil {
		return nil, err
	}
	page, room := &cluster.ReadLogReply{Instance: i}, int(t.nc.MaxPayload()/2) // JSON makes it longer by a third
	if q.Files {
		ids, err := log.Files(ctx, q.Task)
		for _, id := range ids {
			if name := id.String(); name > q.File {
				page.Files = append(page.Files, name)
			}
		}
		slices.Sort(page.Files)
		if most := room / longestID; len(page.Files) > most {
			page.Files, page.More = page.Files[:most], true
		}
		return page, err
	}
	alias, least := q.Task, 2 // entries, if there are so many: the client has a task's first one already
	if q.File != "" {
		id, ok := checkpoint.ParseFileID(q.File)
		if !ok {
			return page, nil // as any other file that is not there
		}
		alias, least = checkpoint.FileAlias(alias, id), 1
	}
	err = log.Read(ctx, alias, checkpoint.Pos(q.From), checkpoint.End, func(e checkpoint.Entry) error {
		if room -= len(e.Data); room < 0 && len(page.Entries) >= least {
			page.More = true
			return checkpoint.ErrStop
		}
		page.Entries = append(page.Entries, cluster.LogEntry{Pos: uint64(e.Pos), Data: e.Data})
		return nil
	})
	return page, err
}
