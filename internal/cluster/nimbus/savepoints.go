package nimbus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/savepoint/natsstore"
)

// A savepoint passes nimbus in pages of half the servers' max_payload, since JSON makes them longer by a third. Nimbus keeps
// nothing between two of them, so the next leader goes on where this one ends.

const (
	pageTimeout = 10 * time.Second
	// uploadSpare is the room of an upload beyond its file: for what a server keeps with each block, and for repeated requests.
	uploadSpare = 32 << 20
	maxUpload   = 1 << 50
)

// withStore answers a request about the store of a savepoint, on a goroutine of its own.
func (t *term) withStore(ctx context.Context, q *cluster.StoreName, r reply, do func(context.Context, natsstore.Name) (any, error)) error {
	if err := q.Check(); err != nil {
		return &cluster.RequestError{Code: cluster.CodeBadRequest, Text: err.Error()}
	}
	return t.answerLater(ctx, r, pageTimeout, func(ctx context.Context) (any, error) {
		answer, err := do(ctx, natsstore.Name{Prefix: string(t.subjects), Topology: q.Name, ID: q.ID, Inlet: t.subjects.Uploads()})
		switch {
		case errors.Is(err, natsstore.ErrGone):
			err = &cluster.RequestError{Code: cluster.CodeNotFound, Text: fmt.Sprintf("savepoint %s of %s is no longer in the cluster: begin again", q.ID, q.Name)}
		case errors.Is(err, natsstore.ErrFull):
			err = &cluster.RequestError{Code: cluster.CodeConflict, Text: err.Error()}
		}
		return answer, err
	})
}

func (t *term) readSavepoint(ctx context.Context, who sender, q *cluster.ReadSavepointRequest, r reply) error {
	t.noteSavepointRead(who, &q.StoreName)
	t.Fetched(time.Now(), core.Store{Topology: q.Name, ID: q.ID})
	return t.withStore(ctx, &q.StoreName, r, func(ctx context.Context, name natsstore.Name) (any, error) {
		store, err := natsstore.Open(t.nc, name)
		if err != nil {
			return nil, err
		}
		var page cluster.ReadSavepointReply
		page.Blocks, page.Bytes, err = store.Page(ctx, q.After, store.MaxBlock())
		return page, err
	})
}

func (t *term) writeSavepoint(ctx context.Context, _ sender, q *cluster.WriteSavepointRequest, r reply) error {
	switch {
	case q.Size < 0 || q.Size > maxUpload:
		return &cluster.RequestError{Code: cluster.CodeBadRequest, Text: fmt.Sprintf("a savepoint of %d bytes: want 1 to %d", q.Size, int64(maxUpload))}
	case t.Record(q.Name) != nil:
		return &cluster.RequestError{Code: cluster.CodeConflict, Text: fmt.Sprintf("topology %s exists, and only a new one begins from a savepoint: kill it, or take another --name", q.Name)}
	}
	return t.withStore(ctx, &q.StoreName, r, func(ctx context.Context, name natsstore.Name) (any, error) {
		store, err := natsstore.Open(t.nc, name)
		if err == nil && q.Size > 0 {
			err = t.makeUpload(ctx, name, q.Size+q.Size/8+uploadSpare)
		}
		if err != nil {
			return nil, err
		}
		for _, block := range q.Blocks {
			if len(block) > store.MaxBlock() {
				return nil, &cluster.RequestError{Code: cluster.CodeBadRequest, Text: fmt.Sprintf("a block of %d bytes: want at most %d", len(block), store.MaxBlock())}
			}
			if err := store.Put(ctx, block); err != nil {
				return nil, err
			}
		}
		return cluster.WriteSavepointReply{Most: store.MaxBlock()}, nil
	})
}

// makeUpload makes the store for an upload, with as many replicas as a log.
func (t *term) makeUpload(ctx context.Context, name natsstore.Name, room int64) error {
	replicas, err := t.replicas(ctx)
	if err != nil {
		return err
	}
	_, err = natsstore.Create(ctx, t.nc, name, natsstore.Options{Replicas: replicas, MaxBytes: room, Metadata: map[string]string{logOwnerKey: string(t.subjects)}})
	if natscluster.NoRoom(err) {
		return t.noRoom(ctx, room, cluster.ErrFull)
	}
	return err
}

func (t *term) dropSavepoint(ctx context.Context, _ sender, q *cluster.StoreName, r reply) error {
	if t.NeedsStore(core.Store{Topology: q.Name, ID: q.ID}) {
		return &cluster.RequestError{Code: cluster.CodeConflict, Text: fmt.Sprintf("topology %s uses savepoint %.80s: nimbus removes it afterwards", q.Name, q.ID)}
	}
	return t.withStore(ctx, q, r, func(ctx context.Context, name natsstore.Name) (any, error) {
		return struct{}{}, natsstore.Delete(ctx, t.nc, name)
	})
}
