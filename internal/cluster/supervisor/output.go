package supervisor

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/base/withhold"
)

// An output is the text that a worker has written: a file that its relay appends to, and older ones, "output.1" being the
// newest of them.
type output struct {
	path  string
	most  int64 // bytes, before it is rotated
	files int   // that are kept beside
}

// open returns the file to append to.
func (o *output) open() (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(o.path), 0o700); err != nil {
		return nil, fmt.Errorf("output: %w", err)
	}
	f, err := os.OpenFile(o.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("output: %w", err)
	}
	return f, nil
}

// size is that of the file that is appended to.
func (o *output) size() int64 {
	info, err := os.Stat(o.path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// touchEvery is how exactly the end of a worker is known that no supervisor has seen.
const touchEvery = time.Second

// touch has the time of the file follow the clock, until stop is closed. A relay does so, and ends with its worker. So the
// next supervisor knows until when that lived, however long ago it wrote its last line.
func (o *output) touch(stop <-chan struct{}) {
	for !routine.Within(touchEvery, stop) {
		_ = os.Chtimes(o.path, time.Time{}, time.Now()) // a file that is missing is made with the next line
	}
}

// lived returns until when a worker lived; not before a moment.
func (o *output) lived(earliest time.Time) time.Time {
	if info, err := os.Stat(o.path); err == nil && info.ModTime().After(earliest) {
		return info.ModTime()
	}
	return earliest
}

// older returns the path of a rotated file; 0 is the one that is appended to.
func (o *output) older(n int) string {
	if n == 0 {
		return o.path
	}
	return o.path + "." + strconv.Itoa(n)
}

// rotate gives the file the name of an older one, and the oldest of these is gone. The next open begins a new file.
func (o *output) rotate() error {
	if o.files == 0 {
		return os.Remove(o.path)
	}
	for n := o.files; n > 0; n-- {
		if err := os.Rename(o.older(n-1), o.older(n)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("rotate output: %w", err)
		}
	}
	return nil
}

// A report is the last output of a process.
type report struct {
	line     string // that gives the reason, or the last one
	reason   bool   // the line is of the Go runtime, and gives the reason
	oom      bool   // the Go runtime got no memory
	noThread bool   // the Go runtime got no thread: for want of memory, or of processes
}

// marked returns the line as private text, but for the words by which the Go runtime tells the kind of end.
func (r report) marked() string {
	line := withhold.Passwords(r.line)
	for _, kind := range []string{"panic: ", "fatal error: "} {
		if rest, is := strings.CutPrefix(line, kind); is {
			return kind + withhold.Private(rest)
		}
	}
	return withhold.Private(line)
}

// A process that runs out of memory lists its goroutines after it has printed so.
const (
	reportBytes = 256 << 10
	reportLine  = 500 // bytes
)

// report reads what has been written since a mark: its end.
func (o *output) report(since mark) (r report) {
	text := o.end(since)
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		switch {
		case bytes.HasPrefix(line, []byte("runtime/cgo: pthread_create failed: ")), bytes.HasPrefix(line, []byte("runtime: failed to create new OS thread")):
			r.noThread, r.reason, r.line = true, true, plain(line)
			return r // registers and stacks follow
		case bytes.HasPrefix(line, []byte("fatal error: ")), bytes.HasPrefix(line, []byte("panic: ")),
			bytes.HasPrefix(line, []byte("runtime: out of memory")):
			r.oom = r.oom || bytes.Contains(line, []byte("out of memory")) || bytes.Contains(line, []byte("cannot allocate memory"))
			r.reason, r.line = true, plain(line)
			if bytes.HasPrefix(line, []byte("fatal error: ")) || bytes.HasPrefix(line, []byte("panic: ")) {
				return r // stacks follow
			}
		case len(line) > 0:
			r.reason, r.line = false, plain(line)
		}
	}
	return r
}

// A mark is a place in an output. It must be closed.
type mark struct {
	file *os.File // open, so that no other file gets its number when it is removed; nil: there was none
	at   int64
}

// mark returns the place where the next bytes will be written.
func (o *output) mark() mark {
	f, err := os.Open(o.path)
	if err != nil {
		return mark{}
	}
	info, err := f.Stat()
	if err != nil {
		_ = f.Close()
		return mark{}
	}
	return mark{f, info.Size()}
}

// in reports whether the mark is in a file.
func (m mark) in(f os.FileInfo) bool {
	is, err := m.file.Stat() // a nil file has an error for each method
	return err == nil && os.SameFile(is, f)
}

func (m mark) close() { _ = m.file.Close() }

// end returns at most the last reportBytes of the output since a mark, of the newest two files.
func (o *output) end(since mark) (text []byte) {
	for n := range 2 {
		at := int64(0)
		info, err := os.Stat(o.older(n))
		marked := err == nil && since.in(info)
		if marked {
			at = since.at
		}
		text = append(readEnd(o.older(n), at), text...)
		if marked || len(text) > reportBytes {
			break
		}
	}
	return text[max(0, len(text)-reportBytes):]
}

// readEnd returns at most the last reportBytes of a file from an offset on.
func readEnd(path string, from int64) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil || info.Size() <= from {
		return nil
	}
	from = max(from, info.Size()-reportBytes)
	text := make([]byte, info.Size()-from)
	n, _ := f.ReadAt(text, from)
	return text[:n]
}

// plain makes a line readable: of a log line in JSON its message and error.
func plain(line []byte) string {
	var l struct{ Msg, Error string }
	text := string(line)
	if json.Unmarshal(line, &l) == nil && l.Msg != "" {
		text = l.Msg
		if l.Error != "" {
			text += ": " + l.Error
		}
	}
	return strings.ToValidUTF8(text[:min(len(text), reportLine)], "")
}
