package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
)

// A Saving asks for a savepoint of a topology in a file.
type Saving struct {
	Name  string
	File  savepoint.File // it must not exist
	Stop  bool           // the topology stays stopped at the savepoint
	To    io.Writer      // if set, it gets the bytes, and File only names them
	Every time.Duration  // of the schedule that asks; 0: none does
	// Doing is called with each stage, Stored with the bytes that the tasks have written, on another
	// goroutine, and Progress with those that have been fetched. All may be nil.
	Doing    func(string)
	Stored   func(done int64)
	Progress func(done, all int64)
}

// Savepoint has a topology write its state, copies that to a file, and removes it from the cluster.
// The end of ctx ends the savepoint there too. There is an Outcome if the tasks have written all.
func (c *Client) Savepoint(ctx context.Context, s Saving) (m *savepoint.Manifest, done *Outcome, err error) {
	if s.To == nil {
		if err := s.File.Writable(ctx); err != nil {
			return nil, nil, err
		}
	}
	q := cluster.SavepointRequest{Name: s.Name, Stop: s.Stop, Dest: string(s.File), Nonce: rand.Text(), Every: s.Every}
	r, err := c.beginSavepoint(ctx, &q)
	begun := err == nil
	if begun {
		stop := routine.Start(ctx, func(ctx context.Context) { c.watchExport(ctx, &s) })
		done, err = c.handed(ctx, r, q.Nonce, s.Doing)
		stop()
	}
	if errors.As(err, new(*UnknownError)) && ctx.Err() != nil {
		if r := c.endSavepoint(ctx, &q, err); r != nil && !r.Stopped && (begun || r.Handed(q.Nonce) != nil) {
			err = context.Cause(ctx) // the outcome is known now
		}
	}
	if err != nil {
		return nil, nil, err
	}
	blocks := download{c, cluster.StoreName{Name: s.Name, ID: done.ID}, s.Progress}
	if s.To != nil {
		m, err = savepoint.WriteTo(ctx, s.To, blocks)
	} else {
		m, err = s.File.Write(ctx, blocks)
	}
	c.drop(ctx, blocks.store) // first: the record may need its room
	if done.Unconfirmed {
		c.endSavepoint(ctx, &q, err)
	}
	return m, done, err
}

// beginSavepoint waits a while for its answer even after an interruption, or the request that ends the savepoint could overtake it.
func (c *Client) beginSavepoint(ctx context.Context, q *cluster.SavepointRequest) (*cluster.Record, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	asking, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	defer context.AfterFunc(ctx, func() {
		_ = retry.Sleep(asking, dropTimeout) // it ends with the request
		cancel(context.Cause(ctx))
	})()
	return c.change(asking, cluster.VerbSavepoint, q.Name, *q)
}

// watchExport calls s.Stored each second while the tasks write.
func (c *Client) watchExport(ctx context.Context, s *Saving) {
	for s.Stored != nil && retry.Sleep(ctx, time.Second) == nil {
		d, err := c.Describe(ctx, s.Name)
		if err != nil {
			continue
		}
		var bytes int64
		for _, w := range d.Workers {
			if w.Heartbeat != nil && w.Heartbeat.Export != nil {
				bytes += w.Heartbeat.Export.Bytes
			}
		}
		if bytes > 0 {
			s.Stored(bytes)
		}
	}
}

// endSavepoint reports whether the file is whole, also after an interruption. It returns nil if
// nimbus has not heard that, and so will list the savepoint as failed.
func (c *Client) endSavepoint(ctx context.Context, of *cluster.SavepointRequest, failed error) *cluster.Record {
	q, limit := cluster.EndSavepointRequest{Name: of.Name, Nonce: of.Nonce}, dropTimeout
	switch {
	case failed == nil:
		limit = c.opt.Timeout
	case ctx.Err() != nil:
		q.Failed = "its command was interrupted"
	default:
		q.Failed = failure.Marked(failed, failed.Error())
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	r, _ := c.change(ctx, cluster.VerbEndSavepoint, q.Name, q)
	return r
}

// dropTimeout is how long the removal of a store delays its command, also one that is interrupted.
const dropTimeout = 2 * time.Second

// drop frees the room of a store at once. If it cannot, nimbus does so later.
func (c *Client) drop(ctx context.Context, store cluster.StoreName) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dropTimeout)
	defer cancel()
	_, _ = ask[struct{}](ctx, c, cluster.Operate, cluster.VerbDropSavepoint, store)
}

// A download is the blocks of a complete savepoint in the cluster.
type download struct {
	c        *Client
	store    cluster.StoreName
	progress func(done, all int64)
}

func (d download) Read(ctx context.Context, _ []string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for q, done := (cluster.ReadSavepointRequest{StoreName: d.store}), int64(0); ; {
			page, err := ask[cluster.ReadSavepointReply](ctx, d.c, cluster.Operate, cluster.VerbReadSavepoint, q)
			if err != nil {
				yield(nil, err)
			}
			if len(page.Blocks) == 0 {
				return
			}
			for _, block := range page.Blocks {
				if q.After, done = q.After+1, done+int64(len(block)); !yield(block, nil) {
					return
				}
			}
			if d.progress != nil {
				d.progress(done, page.Bytes)
			}
		}
	}
}

// upload copies a file into a new store.
func (c *Client) upload(ctx context.Context, file savepoint.File, store cluster.StoreName, progress func(done, all int64)) error {
	size, err := file.Size(ctx)
	if err != nil {
		return err
	}
	q := cluster.WriteSavepointRequest{StoreName: store, Size: size}
	var most, held int
	var done int64
	send := func(ctx context.Context) error {
		reply, err := ask[cluster.WriteSavepointReply](ctx, c, cluster.Operate, cluster.VerbWriteSavepoint, q)
		if done += int64(held); err == nil && progress != nil {
			progress(done, size)
		}
		most, held, q.Size, q.Blocks = reply.Most, 0, 0, q.Blocks[:0]
		return err
	}
	if err := send(ctx); err != nil {
		return err
	}
	_, err = savepoint.Copy(ctx, savepoint.Resized(file, most), func(ctx context.Context, block []byte) error {
		if held+len(block) > most {
			if err := send(ctx); err != nil {
				return err
			}
		}
		q.Blocks, held = append(q.Blocks, slices.Clone(block)), held+len(block)
		return nil
	})
	if err == nil {
		err = send(ctx)
	}
	if err != nil {
		return fmt.Errorf("upload savepoint %s: %w", file, err)
	}
	return nil
}
