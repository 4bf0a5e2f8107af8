//go:build unix

package files

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/testkit/must"
)

// scriptedLog returns the only log of a history in which the source runs only when the test calls it. The source has
// read the log's first lines.
func scriptedLog(t *testing.T, rotator rotator) (*history, *modelLog) {
	h := &history{t: t, ctx: t.Context(), root: must.Get(filepath.EvalSymlinks(t.TempDir()))}
	h.random = rand.New(rand.NewPCG(1, 1))
	h.source = Follow(format.Text(), filepath.Join(h.root, "*.log")).Grace(time.Nanosecond)
	h.source.set.Poll = true
	h.tasks = []*modelTask{{Task: reading.TaskOf(t.Context()), of: h}}
	t.Cleanup(h.kill)
	l := &modelLog{history: h, random: h.random, name: "api.log", dir: h.root, rotator: rotator}
	l.packing, l.banner = ".gz", true
	h.logs = []*modelLog{l}
	l.write()
	h.catchUp()
	return h, l
}

// The source finds a file when that has only a banner, and does not open it before the file in front of it has ended.
// Meanwhile the file grows and is rotated. The next live file has the same banner, and often the same inode.
func TestFileIsRotatedBeforeItsTurn(t *testing.T) {
	const backlog = 100_000 // more lines than two polls read
	for _, rotator := range rotators {
		t.Run(rotator.name, func(t *testing.T) {
			t.Parallel()
			h, l := scriptedLog(t, rotator)
			l.append(l.name, l.next(backlog))
			l.rotate()
			l.append(l.name, []byte("banner\n"))
			h.poll(0, true)
			l.append(l.name, l.next(50))
			h.poll(0, true)
			if read := len(h.tasks[0].pending); read >= backlog {
				t.Fatalf("the first file has ended too early, after %d lines", read)
			}
			l.rotate()
			l.write()
			h.catchUp()

			h.check()
		})
	}
}

// The source stops when it has read only the banner of a file. The log is then rotated twice.
func TestRotationsAfterABanner(t *testing.T) {
	for _, rotator := range rotators {
		t.Run(rotator.name, func(t *testing.T) {
			t.Parallel()
			h, l := scriptedLog(t, rotator)
			l.rotate()
			l.append(l.name, []byte("banner\n"))
			h.catchUp()
			h.kill()
			for range 2 {
				l.write()
				l.rotate()
			}
			l.write()
			h.catchUp()

			h.check()
		})
	}
}

// Between two listings, a writer appends to a file that has ended, and the file is compressed. The archive has that
// line. Only the next one is lost.
func TestLateLineIsCompressed(t *testing.T) {
	t.Parallel()
	h, l := scriptedLog(t, rotator{})
	writer := must.Get(os.OpenFile(l.path(l.name), os.O_WRONLY|os.O_APPEND, 0))
	defer writer.Close()
	if is, _ := fsys.BeingWritten(fsys.Fence{}, l.path(l.name)); !is {
		t.Skip("the system does not tell whether a file has a writer")
	}
	l.append(l.name, l.next(50))
	l.rename("api.log.1")
	l.write()
	h.catchUp()

	must.Get(writer.Write(l.nextLate(1)))
	l.pack(0, true)
	h.catchUp()
	h.check()

	h.removed.Store(true)
	must.Get(writer.WriteString("lost\n"))
	h.catchUp()
	reports := h.said() // the failure, and the warning of the run that accepts it
	if len(reports) != 2 || strings.Count(strings.Join(reports, ""), "still appends to it") != 2 {
		t.Errorf("after a lost line the source says: %q", reports)
	}
}
