//go:build unix

package files

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/askback/askback/connect/files/internal/follow"
	"github.com/askback/askback/internal/connector/plaintext/savedtest"
	"github.com/askback/askback/internal/testkit/must"
)

// A modelLog is a writer of numbered lines and its rotator. After each system call the source may run.
type modelLog struct {
	*history
	random    *rand.Rand
	name      string // of the live file, such as api.log
	dir       string
	rotator   rotator
	keep      int      // rotated files; 0: all
	packing   string   // such as .gz; "": none
	banner    bool     // each generation begins with the same line
	rotated   []string // oldest first
	rotations int

	lines      []modelLine
	generation int
}

type modelLine struct {
	generation int
	late       bool // it was written to a rotated file
}

type rotator struct {
	name   string
	rotate func(*modelLog)
}

var rotators = []rotator{
	{"logrotate", func(l *modelLog) { l.logrotate("", l.rename) }},
	{"logrotate with copytruncate", func(l *modelLog) { l.logrotate("", l.copyTruncate) }},
	{"logrotate with olddir", func(l *modelLog) { l.logrotate("old/", l.rename) }},
	{"logrotate with dateext", func(l *modelLog) {
		l.rename(l.name + l.clock(24*time.Hour).Format("-20060102"))
		l.lateLines()
		l.pack(len(l.rotated)-1, true)
	}},
	{"log4j2", func(l *modelLog) { // the highest number is the newest, and all move down
		if l.keep > 0 && len(l.rotated) >= l.keep {
			l.expire(l.keep - 1)
			for i := range l.rotated {
				l.move(i, l.indexed("-%d", i+1)+l.packing)
			}
		}
		l.rename(l.indexed("-%d", l.nextIndex()))
		l.pack(len(l.rotated)-1, false)
	}},
	{"log4j2 by date", func(l *modelLog) {
		day := time.Date(2026, 12, 30+l.rotations/3, 0, 0, 0, 0, time.UTC)
		l.rename(day.Format("2006-01/") + l.indexed(day.Format("-01-02-2006")+"-%d", 1+l.rotations%3))
		l.pack(len(l.rotated)-1, false)
	}},
	{"logback with a fixed window", func(l *modelLog) {
		l.shift(func(n int) string { return l.indexed(".%d", n) })
		l.rename(l.indexed(".%d", 1))
		l.pack(len(l.rotated)-1, false)
	}},
	{"logback by size and time", func(l *modelLog) {
		name := l.indexed(time.Date(2026, 1, 31+l.rotations/3, 0, 0, 0, 0, time.UTC).Format(".2006-01-02")+".%d", l.rotations%3)
		if l.packing == "" {
			l.rename(name)
			return
		}
		l.rename(fmt.Sprint(name, 7654321000+l.rotations, ".tmp"))
		l.packAs(len(l.rotated)-1, name+l.packing, false)
	}},
	{"kubelet", func(l *modelLog) {
		if last := len(l.rotated) - 1; last >= 0 && l.packing != "" && !strings.HasSuffix(l.rotated[last], l.packing) {
			plain := l.rotated[last]
			l.inPieces(plain+".tmp", packed(l.packing, l.text(plain)))
			l.mv(plain+".tmp", plain+l.packing)
			l.rm(plain)
			l.rotated[last] += l.packing
		}
		l.rename(l.name + l.clock(7*time.Hour).Format(".20060102-150405"))
		l.lateLines()
	}},
}

func (l *modelLog) clock(step time.Duration) time.Time {
	return time.Date(2026, 1, 30, 0, 0, 0, 0, time.UTC).Add(time.Duration(l.rotations) * step)
}

func (l *modelLog) indexed(numbers string, n int) string {
	return follow.StemOf(l.name) + fmt.Sprintf(numbers, n) + filepath.Ext(l.name)
}

func (l *modelLog) nextIndex() (n int) {
	if len(l.rotated) > 0 {
		must.Get(fmt.Sscanf(l.rotated[len(l.rotated)-1], follow.StemOf(l.name)+"-%d", &n))
	}
	return n + 1
}

func (l *modelLog) logrotate(olddir string, rotate func(to string)) {
	delay := l.banner // any choice that lasts
	if delay && len(l.rotated) > 0 {
		l.pack(len(l.rotated)-1, true)
	}
	l.shift(func(n int) string { return fmt.Sprint(olddir, l.name, ".", n) })
	if rotate(olddir + l.name + ".1"); !delay {
		l.pack(len(l.rotated)-1, true)
	}
}

// shift frees the number 1.
func (l *modelLog) shift(name func(n int) string) {
	for i := range l.rotated {
		l.move(i, name(len(l.rotated)-i+1)+l.packing)
	}
}

func (l *modelLog) rotate() {
	l.touch(l.name)
	l.rotator.rotate(l)
	if l.rotations++; l.keep > 0 {
		l.expire(l.keep)
	}
}

func (l *modelLog) expire(keep int) {
	for len(l.rotated) > keep {
		l.removed.Store(true)
		l.rm(l.rotated[0])
		l.rotated = l.rotated[1:]
	}
}

func (l *modelLog) rename(to string) {
	l.mv(l.name, to)
	l.rotated = append(l.rotated, to)
	if l.generation++; l.random.IntN(2) == 0 {
		l.touch(l.name)
	}
}

// lateLines come from a writer that has not yet opened the new file.
func (l *modelLog) lateLines() {
	if l.random.IntN(4) == 0 && len(l.text(l.rotated[len(l.rotated)-1])) > 0 {
		l.append(l.rotated[len(l.rotated)-1], l.nextLate(1+l.random.IntN(3)))
	}
}

// nextLate is next for the file that was rotated last.
func (l *modelLog) nextLate(n int) []byte {
	text := l.next(n)
	for i := range n {
		l.lines[len(l.lines)-1-i] = modelLine{l.generation - 1, true}
	}
	return text
}

func (l *modelLog) copyTruncate(to string) {
	l.inPieces(to, l.text(l.name))
	must.Do(l.t, os.Truncate(l.path(l.name), 0))
	l.rotated = append(l.rotated, to)
	l.generation++
	l.between("truncate", l.name)
}

func (l *modelLog) move(i int, to string) {
	if l.rotated[i] != to {
		l.mv(l.rotated[i], to)
		l.rotated[i] = to
	}
}

func (l *modelLog) pack(i int, keepsTime bool) {
	if l.packing != "" && !strings.HasSuffix(l.rotated[i], l.packing) {
		l.packAs(i, l.rotated[i]+l.packing, keepsTime)
	}
}

func (l *modelLog) packAs(i int, to string, keepsTime bool) {
	l.inPieces(to, packed(l.packing, l.text(l.rotated[i])))
	if keepsTime {
		must.Do(l.t, os.Chtimes(l.path(to), time.Time{}, must.Get(os.Stat(l.path(l.rotated[i]))).ModTime()))
	}
	l.rm(l.rotated[i])
	l.rotated[i] = to
}

func packed(packing string, text []byte) []byte {
	switch packing {
	case ".gz":
		var b bytes.Buffer
		z := must.Get(gzip.NewWriterLevel(&b, gzip.HuffmanOnly))
		must.Get(z.Write(text))
		must.Get(0, z.Close())
		return b.Bytes()
	case ".zst":
		return zstdWriter.EncodeAll(text, nil)
	}
	return savedtest.Archives[packing](text)
}

var zstdWriter = must.Get(zstd.NewWriter(nil))

func (l *modelLog) next(n int) (text []byte) {
	for range n {
		text = fmt.Appendf(text, "%s %d %s\n", filepath.Join(filepath.Base(l.dir), l.name), len(l.lines), strings.Repeat("x", l.random.IntN(60)))
		l.lines = append(l.lines, modelLine{generation: l.generation})
	}
	return text
}

func (l *modelLog) write() {
	if l.touch(l.name); l.banner && len(l.text(l.name)) == 0 {
		l.append(l.name, []byte("banner\n"))
	}
	l.inPieces(l.name, l.next(1+l.random.IntN(1<<l.random.IntN(8))))
}

// drop notes that the live file, and perhaps all rotated ones, are about to be removed.
func (l *modelLog) drop(all bool) {
	l.removed.Store(true)
	if l.generation++; all {
		l.rotated = nil
	}
}

func (l *modelLog) remove(all bool) {
	names := []string{l.name}
	if all {
		names = append(slices.Clone(l.rotated), l.name)
	}
	l.touch(l.name)
	l.drop(all)
	for _, name := range names {
		l.rm(name)
	}
}

func (l *modelLog) path(name string) string { return filepath.Join(l.dir, name) }
func (l *modelLog) text(name string) []byte { return must.Get(os.ReadFile(l.path(name))) }

func (l *modelLog) touch(name string) {
	if _, err := os.Stat(l.path(name)); err != nil {
		l.append(name, nil)
	}
}

// append sets the time itself, since that of the kernel would be the same for many steps.
func (l *modelLog) append(name string, text []byte) {
	f := must.Get(os.OpenFile(l.path(name), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o666))
	must.Get(f.Write(text))
	must.Do(l.t, f.Close())
	must.Do(l.t, os.Chtimes(l.path(name), time.Time{}, time.Now()))
	l.between("append", name, len(text), "up to line", len(l.lines)-1)
}

func (l *modelLog) inPieces(name string, text []byte) {
	cut := l.random.IntN(len(text) + 1)
	l.append(name, text[:cut])
	l.append(name, text[cut:])
}

func (l *modelLog) mv(from, to string) {
	must.Do(l.t, os.MkdirAll(filepath.Dir(l.path(to)), 0o777))
	must.Do(l.t, os.Rename(l.path(from), l.path(to)))
	l.between("mv", from, to)
}

func (l *modelLog) rm(name string) {
	must.Do(l.t, os.Remove(l.path(name)))
	l.between("rm", name)
}
