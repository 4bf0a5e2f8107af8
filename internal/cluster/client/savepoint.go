package client

import (
	"context"
	"crypto/rand"
	"fmt"
	"iter"
	"os"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
)

// A Saving asks for a savepoint of a topology in a file.
type Saving struct {
	Name string
	File savepoint.File // it must not exist
	Stop bool           // the topology stays stopped at the savepoint
	// Doing is called with each stage, and Progress with the bytes that have been fetched. Both may be nil.
	Doing    func(string)
	Progress func(done, all int64)
}

// Savepoint has a topology write its state, copies that to a file, and removes it from the cluster.
func (c *Client) Savepoint(ctx context.Context, s Saving) (*savepoint.Manifest, *Outcome, error) {
	if err := s.File.Writable(); err != nil {
		return nil, nil, err
	}
	q := cluster.SavepointRequest{Name: s.Name, Stop: s.Stop, Dest: string(s.File), Nonce: rand.Text()}
	r, err := c.change(ctx, cluster.VerbSavepoint, s.Name, q)
	if err != nil {
		return nil, nil, err
	}
	done, err := c.handed(ctx, r, q.Nonce, s.Doing)
	if err != nil {
		return nil, nil, err
	}
	store := cluster.StoreName{Name: s.Name, ID: done.ID}
	defer c.drop(ctx, store)
	m, err := s.File.Write(ctx, download{c, store, s.Progress})
	return m, done, err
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
	info, err := os.Stat(string(file))
	if err != nil {
		return err
	}
	q := cluster.WriteSavepointRequest{StoreName: store, Size: info.Size()}
	var most, held int
	var done int64
	send := func(ctx context.Context) error {
		reply, err := ask[cluster.WriteSavepointReply](ctx, c, cluster.Operate, cluster.VerbWriteSavepoint, q)
		if done += int64(held); err == nil && progress != nil {
			progress(done, info.Size())
		}
		most, held, q.Size, q.Blocks = reply.Most, 0, 0, q.Blocks[:0]
		return err
	}
	if err := send(ctx); err != nil {
		return err
	}
	_, err = savepoint.Copy(ctx, file, func(ctx context.Context, block []byte) error {
		if len(block) > most {
			return fmt.Errorf("it has a block of %d bytes: raise the max_payload of the NATS servers to %d or more", len(block), 2*len(block))
		}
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
