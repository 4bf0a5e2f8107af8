//go:build unix

package files

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/connect/files/internal/follow"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/testkit/must"
)

// A log is deleted when the source has seen only its banner. The archives of the log beside it begin with the same
// banner, and must not be taken for it.
func TestNeighbourHasTheSameBanner(t *testing.T) {
	for _, olddir := range []string{"", "old/"} {
		for _, lines := range []int{1, follow.Telling} {
			for _, stops := range []bool{false, true} {
				if stops && lines == follow.Telling { // so long a text is taken as proof that the log was renamed
					continue
				}
				t.Run(fmt.Sprintf("olddir %q, banner of %d lines, stop %t", olddir, lines, stops), func(t *testing.T) {
					t.Parallel()
					deleteBesideNeighbour(t, olddir, []byte(strings.Repeat("banner\n", lines)), stops)
				})
			}
		}
	}
}

func deleteBesideNeighbour(t *testing.T, olddir string, banner []byte, stops bool) {
	root := must.Get(filepath.EvalSymlinks(t.TempDir()))
	h := &history{t: t, ctx: t.Context(), random: rand.New(rand.NewPCG(1, 1)), root: root}
	h.source = Follow(format.Text(), filepath.Join(root, "*.log")).Grace(time.Nanosecond)
	h.source.set.Poll = true
	h.tasks = []*modelTask{{Task: reading.TaskOf(t.Context()), of: h}}
	defer h.kill()
	deleted := &modelLog{history: h, random: h.random, dir: root, name: "web.log"}
	neighbour := &modelLog{history: h, random: h.random, dir: root, name: "db.log", packing: ".xz"}
	h.logs = []*modelLog{neighbour}

	deleted.append(deleted.name, banner)
	neighbour.append(neighbour.name, banner)
	neighbour.write()
	h.catchUp()
	if stops {
		h.kill()
		deleted.write()
	}
	h.removed.Store(true)
	deleted.rm(deleted.name)
	for range 3 {
		neighbour.logrotate(olddir, neighbour.rename)
		neighbour.append(neighbour.name, banner)
		neighbour.write()
	}
	h.catchUp()

	h.check()
}
