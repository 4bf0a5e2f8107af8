package bench

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/tools/words"
	"github.com/askback/askback/spout"
)

// A Text is an input in memory, so that a benchmark measures the runtime and not the disk. It holds no pointers by
// the million: tracing them would cost the runtime's allocations more than the runtime does.
type Text struct {
	data  []byte   // the lines, one after another
	ends  []uint32 // where each line ends; the first entry is where the first begins
	upTo  []uint32 // how many words there are before each line
	Bytes int64
	Words int64
}

// Len returns the number of lines.
func (t *Text) Len() int { return len(t.ends) - 1 }

// Line returns a line, without its newline.
func (t *Text) Line(i int) []byte { return t.data[t.ends[i]:t.ends[i+1]:t.ends[i+1]] }

// wordsIn returns how many words so many lines have, of the text read over and over.
func (t *Text) wordsIn(lines int64) int64 {
	return lines/int64(t.Len())*t.Words + int64(t.upTo[lines%int64(t.Len())])
}

// GoSource reads the .go files of Go's own source tree, at most limit bytes (0: all).
func GoSource(limit int64) (*Text, error) {
	out, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return nil, fmt.Errorf("bench: find Go's own source: %w", err)
	}
	t := &Text{ends: []uint32{0}}
	err = filepath.WalkDir(filepath.Join(strings.TrimSpace(string(out)), "src"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") {
			return err
		}
		if limit > 0 && t.Bytes >= limit {
			return fs.SkipAll
		}
		data, err := os.ReadFile(path)
		t.add(data)
		return err
	})
	return t, err
}

// text returns the input of the word counts.
func (s *Spec) text() (*Text, error) {
	if s.TextLimit > 0 {
		return GoSource(s.TextLimit)
	}
	return wholeText()
}

// wholeText keeps its lines outside the heap, as a file's are. The collector lets garbage grow to the size of the live heap: with 88 MB of text
// there, the runtime would collect less often, and take more memory, than in a user's program.
var wholeText = sync.OnceValues(func() (*Text, error) {
	t, err := GoSource(0)
	if err == nil {
		t.data, err = rig.OffHeap(t.data)
	}
	return t, err
})

// TextOf returns a text that WriteTo has written to a file.
func TextOf(data []byte) *Text {
	lines := bytes.Count(data, []byte("\n")) + 1
	t := &Text{data: make([]byte, 0, len(data)), ends: make([]uint32, 1, lines+1), upTo: make([]uint32, 0, lines)}
	t.add(data)
	return t
}

// shuffled returns a copy of the text with its lines in a random order. It first cuts up the few very long lines,
// each of which would be a burst of thousands of words.
func (t *Text) shuffled(seed uint64) *Text {
	lines := make([][]byte, 0, t.Len())
	for i := range t.Len() {
		lines = slices.AppendSeq(lines, slices.Chunk(t.Line(i), 256))
	}
	mixed := &Text{data: make([]byte, 0, len(t.data)), ends: []uint32{0}}
	for _, i := range rand.New(rand.NewPCG(seed, 3)).Perm(len(lines)) {
		mixed.add(lines[i])
	}
	return mixed
}

// longest is where a line is left out: the runtime's own examples show how such lines are cut.
const longest = 64 << 10

func (t *Text) add(data []byte) {
	for line := range bytes.SplitSeq(data, []byte("\n")) {
		if len(line) == 0 || len(line) > longest {
			continue
		}
		t.data = append(t.data, line...)
		t.ends = append(t.ends, uint32(len(t.data)))
		t.upTo = append(t.upTo, uint32(t.Words))
		t.Bytes += int64(len(line)) + 1
		for range words.Of(line) {
			t.Words++
		}
	}
}

// Source returns a spout of the text's lines, read the given number of times over.
func (t *Text) Source(passes int) spout.Source {
	return spout.Func(func() spout.Spout { return &textSpout{text: t, lineCount: lineCount{total: t.Len() * passes}} })
}

// Paced is Source, but emits no more than so many lines a second.
func (t *Text) Paced(passes int, lines float64) spout.Source {
	began := time.Now() // of all incarnations: a restored one emits at once what it had emitted before
	return spout.Func(func() spout.Spout {
		return &textSpout{text: t, lineCount: lineCount{total: t.Len() * passes}, rate: lines, began: began}
	})
}

type textSpout struct {
	lineCount
	text  *Text
	rate  float64 // lines a second; 0: no limit
	began time.Time
}

func (s *textSpout) Next(_ context.Context, out spout.Emitter) error {
	if s.n == s.total {
		return io.EOF
	}
	if s.rate > 0 && float64(s.n) > time.Since(s.began).Seconds()*s.rate {
		return spout.ErrIdle
	}
	for range min(256, s.total-s.n) {
		if err := out.Row().Bytes(s.text.Line(s.n % s.text.Len())).Emit(); err != nil {
			return err
		}
		s.n++
	}
	return nil
}

// A lineCount is the position of a source of a text: it has emitted n of its total lines.
type lineCount struct{ n, total int }

func (s *lineCount) Position(dst []byte) []byte { return binary.AppendUvarint(dst, uint64(s.n)) }

func (s *lineCount) Seek(position []byte) error {
	n, k := binary.Uvarint(position)
	if k <= 0 || n > uint64(s.total) {
		return fmt.Errorf("bench: position %x is not one of this text", position)
	}
	s.n = int(n)
	return nil
}

func (s *lineCount) Progress() (done, total int64) { return int64(s.n), int64(s.total) }

// WriteTo writes the text as a file has it, each line with its newline.
func (t *Text) WriteTo(w io.Writer) (n int64, err error) {
	b := bufio.NewWriterSize(w, 1<<20)
	for i := range t.Len() {
		_, _ = b.Write(t.Line(i)) // Flush returns its error
		_ = b.WriteByte('\n')
	}
	return t.Bytes, b.Flush()
}
