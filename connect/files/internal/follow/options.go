package follow

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/connect/files/internal/logjoin"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/source"
)

const defaultGrace = 2 * time.Second

// Options are the settings of a source.
type Options struct {
	fsys.Selection
	Records                        fsys.Records
	FlushAfter                     time.Duration // 0: the default
	Grace                          time.Duration
	FromEnd, OldestFirst, SkipLost bool
	RereadChanged, SkipChanged     bool
	HeldAfter                      time.Duration // how long a record may lack its end, or a rotated file be missing
	Poll                           bool          // for tests: as if the file system sent no events
	// A generation whose file is gone is remembered, so that it is not read again if that comes back.
	RememberFor time.Duration
	RememberMax int
}

// NewSource returns the default options, and the source that has them.
func NewSource(f fsys.Records, patterns []string) (*Options, *connect.Source[source.InPlace]) {
	s := &Options{Records: f}
	s.Patterns, s.Grace = slices.Clone(patterns), defaultGrace
	s.RememberFor, s.RememberMax, s.HeldAfter = 10*time.Minute, 1000, 10*time.Second
	return s, connect.NewSource(s.NewInput)
}

// NewInput returns the input of a task.
func (s *Options) NewInput(task bolt.Task) (connect.Input[source.InPlace, End], error) {
	if runtime.GOOS == "windows" {
		return nil, errors.New("files.Follow does not run on Windows, where a file that it holds open cannot be rotated: " +
			"read finished files with files.Watch or files.Read, or run the job on Linux or macOS")
	}
	if s.Grace <= 0 {
		return nil, fmt.Errorf("Grace(%v): give a time above zero", s.Grace)
	}
	if s.RereadChanged && s.SkipChanged {
		return nil, errors.New("RereadChanged and SkipChanged contradict each other: declare one")
	}
	if err := s.CheckFor(task); err != nil {
		return nil, err
	}
	if slices.Contains(s.Patterns, "") {
		return nil, errors.New("a pattern is empty: give a file, a directory or a glob")
	}
	binary, err := s.Records.Check()
	if err != nil {
		return nil, err
	}
	if s.FlushAfter != 0 && (s.FlushAfter < logjoin.MinFlush || !s.Records.IsLog()) {
		return nil, fmt.Errorf("FlushAfter(%v): give %v or more, and a format of log lines, such as PlainLog",
			s.FlushAfter, logjoin.MinFlush)
	}
	d, _ := s.Records.Format.NewDecoder() // check has seen it work
	if _, whole := d.Of.(format.Unpacker); whole {
		return nil, errors.New("a file of this format can be read only when it is complete, and Follow reads files that grow: use files.Watch or files.Read")
	}
	return NewInput(s, task, binary), nil
}

// behindHeader returns where the records of a text begin, and whether it has got that far.
func (s *Options) behindHeader(head []byte, binary bool) (from int, complete bool) {
	if !binary && bytes.HasPrefix(head, []byte(plaintext.Mark)) {
		from = len(plaintext.Mark)
	}
	d, _ := s.Records.Format.NewDecoder() // check has seen it work
	if splitter, ok := d.Of.(format.FileDecoder); ok {
		if size, err := splitter.Header(head[from:], false); err == nil && size < 0 { // the reader reports an error
			return len(head), false
		} else if err == nil {
			from += size
		}
	}
	return from, true
}

// GroupOf returns the group of a text: a checksum up to the end of its first line behind the header.
// Rename, copy and compression keep that. It is partial while the text is too short to have one.
func (s *Options) GroupOf(head []byte, binary bool) (group string, partial bool) {
	from, _ := s.behindHeader(head, binary)
	rest, end := bytes.TrimLeft(head[from:], "\r\n"), -1
	if binary && from < len(head) {
		end = from
	} else if i := bytes.IndexByte(rest, '\n'); i >= 0 {
		end = len(head) - len(rest) + i
	}
	if end >= 0 {
		head = head[:end+1]
	}
	return fmt.Sprintf("%08x.", fsys.SumOf(head)), end < 0 && len(head) < headSize
}
