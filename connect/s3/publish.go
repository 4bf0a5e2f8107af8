package s3

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/parts"
)

// Due implements sink.Publisher.
func (o *output) Due() time.Time {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch all := o.head.Parts; {
	case !o.tidy || len(all) > 0 && all[0].Open == "":
		return time.Unix(0, 0)
	case len(all) > 0:
		return all[0].Since.Add(o.roll.Every)
	}
	return time.Time{}
}

// Place implements sink.Publisher.
func (o *output) Place() string {
	if u, err := url.Parse(cmp.Or(o.config.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))); err == nil && u.Host != "" {
		return o.bucket.Address(o.prefix) + " at " + u.Host
	}
	return o.bucket.Address(o.prefix)
}

// Patience implements sink.Publisher. A part gets a few commits, so that it has nearly all records of its time.
func (o *output) Patience() time.Duration { return min(o.roll.Every/4, o.longestPatience) }

// Full implements sink.Publisher. One part is filled while the one before it is published.
func (o *output) Full() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.head.Parts) > 1 && o.head.Parts[1].Open == ""
}

// Publish implements sink.Publisher.
func (o *output) Publish(ctx context.Context, all bool) error {
	if !o.tidy && o.task.Alias.Index < max(1, o.task.Parallel) {
		if err := o.publishRetired(ctx); err != nil {
			return outage(err)
		}
	}
	due, err := o.sealDue(ctx, all)
	for i := 0; i < len(due) && err == nil; i++ {
		if err = o.publishPart(ctx, due[i]); err == nil {
			err = o.rewriteHead(ctx, 1)
		}
	}
	if _, local := errors.AsType[*fs.PathError](err); local {
		err = fmt.Errorf("the sink makes its objects in the temporary directory: make room there, or set TMPDIR: %w", err)
	}
	if err == nil {
		err = o.sweep(ctx, due)
	}
	o.tidy = err == nil
	return outage(err)
}

// publishRetired publishes for tasks that the sink no longer has, whose cells this one takes over. They have left parts
// unless a drain has reached the store.
func (o *output) publishRetired(ctx context.Context) error {
	cells, err := o.staging.cells(ctx)
	if err != nil {
		return err
	}
	for _, c := range cells {
		if c.index == o.task.Alias.Index || c.index%max(1, o.task.Parallel) != o.task.Alias.Index {
			continue
		}
		left, _, err := o.staging.readHead(ctx, c.index)
		if err == nil && len(left.Parts) > 0 {
			err = o.publishCell(ctx, c.index)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o *output) publishCell(ctx context.Context, index int) error {
	other := &output{options: o.options, bucket: o.bucket, prefix: o.prefix, staging: o.staging, task: o.task}
	other.writer = o.writer
	other.framer = parts.Framer{Extension: o.framer.Extension, Packer: o.framer.Packer}
	other.task.Alias.Index = index
	if _, err := other.Claim(ctx); err != nil {
		return err
	}
	return other.Publish(ctx, true)
}

// sealDue seals the open part if its time is over, or all are asked for. It returns the sealed ones.
func (o *output) sealDue(ctx context.Context, all bool) ([]part, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	h, last := o.head, len(o.head.Parts)-1
	if last < 0 || h.Parts[last].Open == "" {
		return h.Parts, nil
	} else if open := h.Parts[last]; !o.roll.Ends(open.Size, open.Since, all) {
		return h.Parts[:last], nil
	}
	h.Parts = slices.Clone(h.Parts)
	h.Parts[last].seal()
	return h.Parts, o.writeHead(ctx, h)
}

// rewriteHead writes the head without its first parts, which are published.
func (o *output) rewriteHead(ctx context.Context, without int) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.head
	h.Parts = h.Parts[without:]
	return o.writeHead(ctx, h)
}

// sweep removes the chunks that no head will list again. Those of a later epoch are a successor's. Without conditional
// writes the epochs prove nothing, and it removes only the chunks of parts that it has published.
func (o *output) sweep(ctx context.Context, published []part) error {
	if o.conditions() == ignored {
		return o.remove(ctx, o.keysOf(published...))
	}
	o.mu.Lock()
	h, last, err := o.head, o.last, o.unsure
	if o.mu.Unlock(); err != nil {
		return err
	}
	var keys []string
	for c, err := range o.staging.bucket.List(ctx, o.chunkDir()) {
		if err != nil {
			return err
		}
		if epoch, writer, n, is := o.parseChunkKey(c.Key); is && (epoch < h.Epoch || writer == h.Writer && n <= last) && !h.lists(writer, n) {
			keys = append(keys, c.Key)
		}
	}
	return o.remove(ctx, keys)
}

func (o *output) remove(ctx context.Context, chunks []string) error {
	return each(len(chunks), atOnce, func(i int) error { return o.staging.bucket.Delete(ctx, chunks[i]) })
}

// publishPart makes one object at a time, and uploads several. So memory holds a few chunks and what the format needs,
// whatever the number of folders.
func (o *output) publishPart(ctx context.Context, p part) error {
	spool, err := o.spools.of(o.firstKey(&p))
	if err != nil {
		return err
	}
	defer o.spools.drop(o.firstKey(&p))
	f, folders, err := o.download(ctx, p, spool)
	if err != nil {
		return err
	}
	if f.Packer != "" && f.Packer != packerOf(&o.framer) {
		return bolt.Permanent(fmt.Errorf("%s has staged records of the format %s, which this program does not write: run the earlier program, and drain it",
			o.staging.bucket.Address(o.chunkDir()), f.Packer))
	}
	name := p.Name + f.Extension
	if f.Gzip {
		name += ".gz"
	}
	return o.upload(ctx, f, folders, name)
}

// givenUp is the content by which a user gives up a chunk.
const givenUp = "lost"

// download completes the spool of a part, and returns where that has the records of each folder.
func (o *output) download(ctx context.Context, p part, spool *spool) (f form, folders map[string][]*io.SectionReader, err error) {
	keys := o.keysOf(p)
	var mu sync.Mutex
	buffers := sync.Pool{New: func() any { return new(bytes.Buffer) }}
	found, mean := make([]map[string]*io.SectionReader, len(keys)), p.Size/int64(max(1, len(keys)))
	err = each(len(keys), int(downloadBytes/(1+mean)), func(i int) (err error) {
		chunk := buffers.Get().(*bytes.Buffer)
		defer buffers.Put(chunk)
		at, kept := spool.read(keys[i], chunk)
		if !kept {
			if _, err = o.staging.read(ctx, keys[i], chunk); err == nil {
				at, err = spool.add(keys[i], chunk.Bytes())
			}
		}
		if err == nil && string(bytes.TrimSpace(chunk.Bytes())) != givenUp {
			var its form
			found[i] = map[string]*io.SectionReader{}
			its, err = decodeChunk(chunk.Bytes(), func(folder []byte, from, n int) {
				found[i][string(folder)] = io.NewSectionReader(spool, at+int64(from), int64(n))
			})
			mu.Lock()
			f = its
			mu.Unlock()
		}
		if kept && err != nil {
			return fmt.Errorf("the copy of %s in the temporary directory is damaged", o.staging.bucket.Address(keys[i]))
		} else if bucket.Missing(err) || err == errDamaged {
			return fmt.Errorf("%s %w: put it back; or, to go on without them, put the text %q there",
				o.staging.bucket.Address(keys[i]), errLost, givenUp)
		}
		return err
	})
	if errors.Is(err, errLost) && o.conditions() != ignored { // unless a successor has published it
		err = cmp.Or(o.rewriteHead(ctx, 0), err)
	}
	folders = map[string][]*io.SectionReader{}
	for _, chunk := range found {
		for folder, records := range chunk {
			folders[folder] = append(folders[folder], records)
		}
	}
	return f, folders, err
}

var errLost = errors.New("had records that are not published yet, and is gone or damaged")

// A part of an hour has thousands of small chunks, so requests overlap, up to these bounds.
const (
	atOnce        = 16
	downloadBytes = 16 << 20
)

// each calls f for 0 to n-1, on up to so many goroutines, until one fails.
func each(n, most int, f func(i int) error) error {
	var next atomic.Int64
	var running sync.WaitGroup
	errs := make([]error, max(1, min(n, most, atOnce)))
	for k := range errs {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if errs[k] = f(i); errs[k] != nil {
					next.Store(int64(n))
				}
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}
