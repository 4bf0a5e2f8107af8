package s3

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"

	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/parts"
	"github.com/askback/askback/internal/stored/rules"
)

// upload makes the object of each folder, unless it is there. Up to atOnce of them are on their way while the next one
// is made. The format is called on the caller's goroutine, which guards against its panics.
func (o *output) upload(ctx context.Context, f form, folders map[string][]*io.SectionReader, name string) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var uploads sync.WaitGroup
	defer uploads.Wait()
	slots := make(chan struct{}, atOnce)
	o.mu.Lock()
	m := objectMaker{of: o, form: f, lean: o.head.Lean, staged: stagedText{ctx: ctx}}
	o.mu.Unlock()
	for _, folder := range slices.Sorted(maps.Keys(folders)) {
		slots <- struct{}{}
		key := o.prefix + folder + name
		object, size, err := m.make(folder, folders[folder])
		if err != nil {
			fail(fmt.Errorf("make %s: %w", o.bucket.Address(key), err))
			break
		}
		uploads.Go(func() {
			_, err := o.bucket.Put(ctx, key, o.conditions().of(bucket.Absent), object, size)
			if err != nil && !bucket.Changed(err) {
				fail(err)
			}
			object.remove()
			<-slots
		})
	}
	uploads.Wait()
	return context.Cause(ctx)
}

// An objectMaker makes the objects of one part in the temporary directory.
type objectMaker struct {
	of     *output
	form   form
	lean   bool // see head
	staged stagedText
	buffer *bufio.Writer
}

func (m *objectMaker) make(folder string, blocks []*io.SectionReader) (object temp, size int64, err error) {
	object, err = newTemp()
	if err != nil {
		return object, 0, err
	}
	err = m.fill(object.File, folder, func() io.Reader {
		m.staged.rest, m.staged.blocks = m.form.Header, blocks
		return &m.staged
	})
	if err == nil {
		size, err = object.Seek(0, io.SeekCurrent)
	}
	if err != nil {
		object.remove()
	}
	return object, size, err
}

func (m *objectMaker) fill(file *os.File, folder string, staged func() io.Reader) error {
	if m.form.Packer != "" {
		if !m.lean {
			folder = ""
		}
		var levels []parts.Level
		if rules.Rules(m.of.task.Rules).RefusesRisks() {
			levels = m.of.levels
		}
		return parts.PackIn(m.of.framer.Packer, folder, file, staged, levels)
	}
	if m.buffer == nil {
		m.buffer = bufio.NewWriterSize(nil, 256<<10)
	}
	m.buffer.Reset(file)
	if !m.form.Gzip {
		_, err := io.Copy(m.buffer, staged())
		return cmp.Or(err, m.buffer.Flush())
	}
	z := gzip.NewWriter(m.buffer)
	_, err := io.Copy(z, staged())
	return cmp.Or(err, z.Close(), m.buffer.Flush())
}

// A stagedText reads the header and the records of one folder.
type stagedText struct {
	ctx               context.Context
	blocks            []*io.SectionReader
	rest, block, text []byte
}

func (r *stagedText) Read(p []byte) (n int, err error) {
	for ; len(r.rest) == 0; r.blocks = r.blocks[1:] {
		if len(r.blocks) == 0 {
			return 0, io.EOF
		}
		size := int(r.blocks[0].Size())
		r.block = slices.Grow(r.block[:0], size)[:size]
		if _, err = r.blocks[0].ReadAt(r.block, 0); err == nil {
			r.text, err = s2.Decode(r.text[:cap(r.text)], r.block)
		}
		if err = cmp.Or(err, r.ctx.Err()); err != nil {
			return 0, err
		}
		r.rest = r.text
	}
	n = copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
