//go:build unix

package files

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/connect/files/internal/follow"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/testkit/must"
)

// The source finds a file when that has only a banner, and does not open it before the file in front of it has ended.
// Meanwhile the file grows and is rotated. The next live file has the same banner, and often the same inode.
func TestFileIsRotatedBeforeItsTurn(t *testing.T) {
	for _, rotator := range rotators {
		t.Run(rotator.name, func(t *testing.T) {
			t.Parallel()
			h := &history{t: t, ctx: t.Context(), root: must.Get(filepath.EvalSymlinks(t.TempDir()))}
			h.random = rand.New(rand.NewPCG(1, 1))
			h.source = Follow(format.Text(), filepath.Join(h.root, "*.log")).Grace(time.Nanosecond)
			h.source.set.Poll = true
			h.tasks = []*modelTask{{Task: reading.TaskOf(t.Context()), of: h}}
			defer h.kill()
			l := &modelLog{history: h, random: h.random, name: "api.log", dir: h.root, rotator: rotator}
			l.packing, l.banner = ".gz", true
			h.logs = []*modelLog{l}

			l.write()
			h.catchUp()
			l.append(l.name, l.next(100_000)) // more than the two polls below can read
			l.rotate()
			l.append(l.name, []byte("banner\n"))
			h.poll(0, true)
			l.append(l.name, l.next(50))
			h.poll(0, true)
			if read := len(h.tasks[0].pending); read >= 100_000 {
				t.Fatalf("the first file has ended too early, after %d lines", read)
			}
			l.rotate()
			l.write()
			h.catchUp()

			h.late = false // no line has come late to a file that had ended
			h.check()
			harmless := func(text string) bool { return isReport(text, follow.SayTruncated) }
			if reports := slices.DeleteFunc(h.said(), harmless); len(reports) > 0 {
				t.Errorf("the source says: %q", reports)
			}
		})
	}
}
