package supervisor

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
)

// maxLine is the longest line that is shown in one, in bytes.
const maxLine = 32 << 10

// lineFilter returns a function that reports whether a line is of a task: a JSON object with its name. Without a task
// all lines are wanted.
func lineFilter(task string) func(line []byte) bool {
	if task == "" {
		return func([]byte) bool { return true }
	}
	quoted, _ := json.Marshal(task)
	return func(line []byte) bool {
		if !bytes.Contains(line, quoted) {
			return false
		}
		var l struct {
			Task string `json:"task"`
		}
		return json.Unmarshal(line, &l) == nil && l.Task == task
	}
}

// eachLine gives the lines of a text, with their line breaks, until ctx ends, and returns how many bytes they have. Text
// after the last line break is given only if nothing can follow it any more. A line that is too long is cut into several.
func eachLine(ctx context.Context, r io.Reader, last bool, f func(line []byte)) (n int64) {
	in := bufio.NewReaderSize(r, maxLine)
	for ctx.Err() == nil {
		line, err := in.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) && (!last || len(line) == 0) {
			return n
		}
		n += int64(len(line))
		if err != nil {
			line = append(bytes.Clone(line), '\n')
		}
		f(line)
	}
	return n
}

// Bounds of one request for the newest lines.
const (
	mostScan = 64 << 20 // bytes that are read
	mostKept = 4 << 20  // bytes that are returned
)

// tail returns at most n of the newest lines that are wanted, and a follower that goes on behind them, which must be closed.
// Cut reports that there are older lines, which are not read or not returned because of their length.
func (o *output) tail(ctx context.Context, n int, wanted func([]byte) bool) (lines [][]byte, after *follower, cut bool) {
	files, after := o.all(), &follower{out: o, wanted: wanted}
	scan, kept := int64(mostScan), mostKept
	for i, f := range files {
		if ctx.Err() != nil || len(lines) >= n || cut {
			break
		}
		info, err := f.Stat()
		if err != nil {
			continue
		}
		from := max(0, info.Size()-scan)
		cut = from > 0
		scan -= info.Size() - from
		older := &newest{most: n - len(lines), room: kept}
		in, skipped := io.NewSectionReader(f, from, info.Size()-from), int64(0)
		if from > 0 {
			skipped = skipLine(in)
		}
		at := from + skipped + eachLine(ctx, in, i > 0, func(line []byte) {
			if wanted(line) {
				older.add(line)
			}
		})
		if i == 0 {
			after.file, after.at = f, at
		}
		kept, cut = older.room, cut || older.cut
		lines = append(older.all, lines...)
	}
	for _, f := range files {
		if f != after.file {
			_ = f.Close()
		}
	}
	return lines, after, cut
}

// all opens the files, the newest first. One that is renamed meanwhile is there once.
func (o *output) all() (files []*os.File) {
	var last os.FileInfo
	for n := 0; n <= o.files; n++ {
		f, err := os.Open(o.older(n))
		if err != nil {
			if n == 0 && errors.Is(err, os.ErrNotExist) {
				continue // it has just been renamed
			}
			break
		}
		info, err := f.Stat()
		if err != nil || last != nil && os.SameFile(info, last) {
			_ = f.Close()
			continue
		}
		last, files = info, append(files, f)
	}
	return files
}

// skipLine reads the rest of a line that has begun before, as far as it is not longer than maxLine, and returns its length.
func skipLine(in *io.SectionReader) int64 {
	start := make([]byte, maxLine)
	n, _ := in.ReadAt(start, 0)
	end := max(0, bytes.IndexByte(start[:n], '\n')+1)
	_, _ = in.Seek(int64(end), io.SeekStart)
	return int64(end)
}

// newest keeps the newest lines.
type newest struct {
	most int // lines
	room int // bytes that may still be kept
	all  [][]byte
	cut  bool // lines were given up because there was no room for their bytes
}

func (k *newest) add(line []byte) {
	k.all = append(k.all, bytes.Clone(line))
	k.room -= len(line)
	for len(k.all) > k.most || k.room < 0 {
		k.cut = k.cut || len(k.all) <= k.most
		k.room += len(k.all[0])
		k.all[0] = nil
		k.all = k.all[1:] // append moves the rest together when it has to grow
	}
}

const tooFast = "askback: lines are left out: they were written faster than they are read\n"

// A follower reads lines that are appended to an output.
type follower struct {
	out    *output
	wanted func([]byte) bool
	file   *os.File // nil: none has been there
	at     int64    // where the next line begins in it
}

// read gives the lines that have been written since it was called last, as far as they fit into a chunk. Files that were
// begun and renamed between two calls are left out, which a line says.
func (f *follower) read(ctx context.Context, give func(line []byte)) {
	if f.file == nil {
		f.file, _ = os.Open(f.out.path)
		f.at = 0
	}
	if f.file == nil {
		return
	}
	now, err := os.Stat(f.out.path) // before the read: what is written to the old file is written before a new one is there
	n := f.from(ctx, false, give)
	if f.at += n; n > 0 {
		return
	}
	is, err2 := f.file.Stat()
	if err != nil || err2 != nil || os.SameFile(is, now) {
		return
	}
	f.from(ctx, true, give)
	if renamed, err := os.Stat(f.out.older(1)); f.out.files > 0 && (err != nil || !os.SameFile(is, renamed)) {
		give([]byte(tooFast))
	}
	f.close()
}

func (f *follower) from(ctx context.Context, last bool, give func(line []byte)) int64 {
	return eachLine(ctx, io.NewSectionReader(f.file, f.at, chunk), last, func(line []byte) {
		if f.wanted(line) {
			give(line)
		}
	})
}

func (f *follower) close() {
	_ = f.file.Close() // it may be nil
	f.file = nil
}
