package s3

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/sink"
)

// An output is a sink.Conn and a sink.Publisher.
type output struct {
	*options
	records
	bucket  *bucket.Bucket
	prefix  string
	staging staging
	task    bolt.Task
	form    form
	writer  *sink.Writer

	mu      sync.Mutex // from a look at the head until the next one is written
	head    head       // as it was written last
	version string     // of that
	unsure  error      // of a writeHead that may have succeeded. None follows until the head is read again
	opener  string     // see part.Open
	last    int64      // the number of the last chunk
	ahead   bool       // the head's Number has been raised to those of the other tasks
	tidy    bool       // nothing is left of earlier writers but what the head lists

	spools spools
}

// warnOnce gives a warning that no task of this process has given.
func (o *output) warnOnce(text string) {
	if _, given := o.warned.LoadOrStore(text, true); !given {
		o.writer.Notice(text)
	}
}

func (o *output) chunkDir() string { return fmt.Sprint(o.staging.folder, o.task.Alias.Index, "/") }

func (o *output) chunkKey(writer string, n int64) string {
	return fmt.Sprintf("%s%s-%010d", o.chunkDir(), writer, n)
}

func (o *output) parseChunkKey(key string) (epoch int64, writer string, n int64, is bool) {
	var random uint64
	_, err := fmt.Sscanf(strings.TrimPrefix(key, o.chunkDir()), "%10d-%16x-%10d", &epoch, &random, &n)
	writer = fmt.Sprintf("%010d-%016x", epoch, random)
	return epoch, writer, n, err == nil && key == o.chunkKey(writer, n)
}

// keysOf returns those of the chunks of some parts.
func (o *output) keysOf(all ...part) (keys []string) {
	for _, p := range all {
		for _, c := range p.Chunks {
			for n := c.First; n <= c.Last; n++ {
				keys = append(keys, o.chunkKey(c.Writer, n))
			}
		}
	}
	return keys
}

// firstKey names a part from its beginning on.
func (o *output) firstKey(p *part) string { return o.chunkKey(p.Chunks[0].Writer, p.Chunks[0].First) }

func (o *output) begin(h *head, open string, since time.Time) *part {
	h.Number++
	name := fmt.Sprintf("part-%010d-%d", h.Number, o.task.Alias.Index)
	h.Parts = append(h.Parts, part{Name: name, Open: open, Since: since})
	return &h.Parts[len(h.Parts)-1]
}

// overtake has an incarnation's parts numbered above those of all tasks, since a rescale may have brought it their keys.
func (o *output) overtake(ctx context.Context, h *head) error {
	if o.ahead {
		return nil
	}
	others, err := o.staging.census(ctx, o.task.Alias.Index)
	h.Number = max(h.Number, others.number)
	o.ahead = err == nil
	return err
}

// writeHead replaces the head, unless another writer has.
func (o *output) writeHead(ctx context.Context, h head) error {
	text, err := json.Marshal(h)
	if err = cmp.Or(o.unsure, err); err != nil {
		return err
	}
	version, err := o.staging.replace(ctx, o.staging.headKey(o.task.Alias.Index), o.conditions().of(o.version), text)
	o.unsure = err
	if err == nil {
		o.head, o.version = h, version
	}
	return err
}

// Commit implements sink.Conn.
func (o *output) Commit(ctx context.Context, position string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.head
	h.Position, h.Parts = cmp.Or(position, h.Position), slices.Clone(h.Parts)
	if len(o.batch) > 0 {
		chunk, size := o.encode(o.form)
		o.last++
		key := o.chunkKey(h.Writer, o.last)
		if _, err := o.staging.bucket.Put(ctx, key, "", bytes.NewReader(chunk), int64(len(chunk))); err != nil {
			return outage(err)
		}
		if len(h.Parts) == 0 || h.Parts[len(h.Parts)-1].Open == "" {
			if err := o.overtake(ctx, &h); err != nil {
				return outage(err)
			}
			o.begin(&h, o.opener, o.batch[0].queued)
		}
		p := &h.Parts[len(h.Parts)-1]
		p.Size, p.Chunks = p.Size+size, slices.Clone(p.Chunks)
		if n := len(p.Chunks); n > 0 && p.Chunks[n-1].Writer == h.Writer && p.Chunks[n-1].Last == o.last-1 {
			p.Chunks[n-1].Last++
		} else {
			p.Chunks = append(p.Chunks, chunks{h.Writer, o.last, o.last})
		}
		if s, err := o.spools.of(o.firstKey(p)); err == nil {
			_, _ = s.add(key, chunk) // else it is downloaded, and a full disk shows then
		}
		if o.roll.Full(p.Size) {
			p.seal()
		}
	}
	return outage(o.writeHead(ctx, h))
}

// Close implements sink.Conn.
func (o *output) Close() error {
	o.spools.dropAll()
	if other := o.staging.bucket; other != nil && other != o.bucket {
		return errors.Join(other.Close(), o.bucket.Close())
	}
	return o.bucket.Close()
}
