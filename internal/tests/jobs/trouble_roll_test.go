package jobs

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A restore point leaves the part of RollEvery open, and a restore goes on within that part. A drain ends it.
func TestRestorePointsDoNotCutParts(t *testing.T) {
	t.Parallel()
	j, log, out := newJob(t), new(runLog), t.TempDir()
	var lines []string
	program := func(upTo int) *stream.Topology {
		for len(lines) < upTo {
			lines = append(lines, fmt.Sprint(len(lines)))
		}
		top := stream.New("job")
		sink := files.Write(format.Text(), filepath.Join(out, "part"), files.RollEvery(time.Hour))
		stream.To(from(j, top, "in", lines...), "out", sink)
		return top
	}
	parts := func() []string { return must.Get(filepath.Glob(filepath.Join(out, "part.*[0-9]"))) }
	// Each snapshot during a drain ends a part, so a drain begins only when the sink has staged the last line.
	staged := func() bool {
		found := false
		_ = filepath.WalkDir(out, func(path string, _ fs.DirEntry, _ error) error {
			text, _ := os.ReadFile(path) // it may be a directory, or renamed by now
			found = found || strings.HasSuffix(string(text), lines[len(lines)-1]+"\n")
			return nil
		})
		return found
	}

	j.until = func() bool { return log.times(tookPoint) > 0 }
	j.cutOff(program(1000), oftenPoints, log.option())
	j.crash(program(2000)) // so lines are staged that the point does not cover
	if len(parts()) > 0 {
		t.Fatalf("a restore point has ended a part: %v", parts())
	}
	j.until = staged
	j.must(program(3000), askback.WithRestore(), askback.WithSnapshotEvery(20*time.Millisecond), log.option())
	j.wantFiles(out, lines)
	if len(parts()) != 1 {
		t.Errorf("want one part, got %v", parts())
	}

	// No value comes between this restore point and the drain.
	points := log.times(tookPoint)
	j.until = func() bool { return log.times(tookPoint) > points && staged() }
	j.must(program(4000), oftenPoints, log.option())
	j.wantFiles(out, lines)
	if len(parts()) != 2 {
		t.Errorf("want a second part after the drain, got %v", parts())
	}
}
