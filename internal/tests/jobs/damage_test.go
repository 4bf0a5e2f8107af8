//go:build linux

package jobs

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

var (
	firstDamage = flag.Uint64("damage", 0, "the seed of the first damage")
	damageCount = flag.Uint64("damages", nightly.Seeds[uint64](300, 1000), "how many damages")
)

// A job is drained at one number, goes on and ends near the next, and is damaged. Then it runs to the last.
const (
	drainedAt = 500
	endedAt   = 1500
	lastAt    = 1700
)

// An image is a directory as a job has left it.
type image struct {
	End        string // "drained", "cancelled" or "killed"
	Durability askback.Durability
	Padding    int

	dir       string
	notBefore int64 // no exact start repeats a number below it
}

func (m image) options(dir string) []askback.Option {
	return []askback.Option{askback.WithDir(dir), askback.WithDurability(m.Durability)}
}

const childVariable = "DAMAGE_CHILD"

func init() { roles[childVariable] = runDamageChild }

// runDamageChild runs the job that is to be killed.
func runDamageChild() {
	words := strings.SplitN(os.Getenv(childVariable), " ", 3)
	kill := func() { _ = syscall.Kill(os.Getpid(), syscall.SIGKILL) }
	j := &damagedJob{upTo: endedAt, padding: must.Get(strconv.Atoi(words[1])), atEnd: kill}
	fmt.Println(j.run(context.Background(), image{Durability: askback.Durability(words[0])}.options(words[2])...))
	os.Exit(1)
}

func (m *image) make(t *testing.T) {
	m.dir, m.notBefore = t.TempDir(), drainedAt
	must.Do(t, (&damagedJob{upTo: drainedAt, padding: m.Padding}).run(t.Context(), m.options(m.dir)...))
	j := &damagedJob{upTo: endedAt, padding: m.Padding}
	switch m.End {
	case "drained":
		must.Do(t, j.run(t.Context(), m.options(m.dir)...))
		m.notBefore = endedAt
	case "cancelled":
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		j.atEnd = cancel
		if err := j.run(ctx, m.options(m.dir)...); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		whole := &damagedJob{upTo: lastAt, padding: m.Padding}
		must.Do(t, whole.run(t.Context(), m.options(m.copy(t))...))
		m.notBefore = whole.first()
	case "killed": // a cut in its last moments looks like a power cut
		child := exec.CommandContext(t.Context(), os.Args[0])
		child.Env = append(os.Environ(), fmt.Sprintf("%s=%s %d %s", childVariable, m.Durability, m.Padding, m.dir))
		text, _ := child.CombinedOutput()
		if child.ProcessState.Exited() {
			t.Fatalf("the job was not killed: %s", text)
		}
		must.Do(t, os.RemoveAll(filepath.Join(m.dir, "control")))
	}
}

func (m image) copy(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "store")
	must.Do(t, os.CopyFS(dir, os.DirFS(m.dir)))
	return dir
}

// contents returns the checksum of each file.
func contents(t *testing.T, dir string) map[string]uint32 {
	sums := map[string]uint32{}
	must.Do(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && d.Name() != "askback.lock" {
			sums[path] = crc32.ChecksumIEEE(must.Get(os.ReadFile(path)))
		}
		return err
	}))
	return sums
}

// damage changes one file, and says how.
func damage(t *testing.T, r *rand.Rand, dir string) string {
	files := slices.Sorted(maps.Keys(contents(t, dir)))
	if r.IntN(2) == 0 { // most bytes are there
		files = slices.DeleteFunc(files, func(path string) bool { return !strings.HasSuffix(path, ".blk") })
	}
	path := files[r.IntN(len(files))]
	data := must.Get(os.ReadFile(path))
	at := r.IntN(max(1, len(data)))
	if r.IntN(4) == 0 {
		at = max(0, len(data)-1-r.IntN(300))
	}
	kind := []string{"bit", "bit", "sector", "cut", "emptied", "missing", "folder"}[r.IntN(7)]
	switch {
	case kind == "folder" && strings.Contains(path, "/streams/"):
		must.Do(t, os.RemoveAll(filepath.Dir(path)))
		return "missing " + filepath.Dir(path)
	case kind == "missing" || len(data) == 0:
		must.Do(t, os.Remove(path))
		return "missing " + path
	case kind == "bit":
		data[at] ^= 1 << r.IntN(8)
	case kind == "sector":
		at -= at % 512
		clear(data[at:min(len(data), at+512)])
	case kind == "cut":
		data = data[:at]
	default:
		data = nil
	}
	must.Do(t, os.WriteFile(path, data, 0o600))
	return fmt.Sprintf("%s at %d of %s", kind, at, path)
}

// try damages a copy of an image, and returns how the job has got over it.
func (m image) try(t *testing.T, seed uint64) string {
	dir := m.copy(t)
	t.Logf("seed %d: %s, %s, padding %d: %s", seed, m.End, m.Durability, m.Padding,
		damage(t, rand.New(rand.NewPCG(seed, 1)), dir))
	before := contents(t, dir)
	j := &damagedJob{upTo: lastAt, padding: m.Padding}
	err := j.run(t.Context(), m.options(dir)...)
	if err == nil {
		must.Do(t, j.exact(endedAt, m.notBefore))
		return "exact"
	}
	t.Log(err)
	// A block that is newer than the inventory and gone looks like one that was purged. Only a task can miss it.
	late := m.End == "killed" && m.Padding > 0 && strings.Contains(err.Error(), " is too old: ")
	if !late && (len(j.seen) > 0 || !maps.Equal(before, contents(t, dir))) {
		t.Error("the refused start has written something")
	}
	outcome, options := "restored", m.options(dir)
	switch {
	case strings.Contains(err.Error(), "its stamp askback.format"):
		outcome = "stamped again"
		must.Do(t, os.WriteFile(filepath.Join(dir, "askback.format"), []byte("6\n"), 0o600))
	case failure.CauseOf(err) != failure.Damaged || !strings.HasPrefix(failure.RemedyOf(err), "--restore "):
		t.Fatal("the refusal names no way to keep the state")
	case m.End == "drained":
		t.Fatal("the log and the savepoint of the stop are two exact ways, and only one is damaged")
	default:
		options = append(options, askback.WithRestore())
	}
	must.Do(t, j.run(t.Context(), options...))
	must.Do(t, j.exact(endedAt, drainedAt))
	return outcome
}

func TestSeededDamage(t *testing.T) {
	suite.System(t)
	var small, large []*image
	for _, end := range []string{"drained", "cancelled", "killed"} {
		small = append(small, &image{End: end, Durability: askback.Power}, &image{End: end, Durability: askback.Process})
		large = append(large, &image{End: end, Durability: askback.Power, Padding: 48 << 10}) // its log has several blocks
	}
	for _, m := range slices.Concat(small, large) {
		m.make(t)
	}
	var mu sync.Mutex
	outcomes := map[string]int{}
	t.Cleanup(func() { t.Log(outcomes) })
	for seed := *firstDamage; seed < *firstDamage+*damageCount; seed++ {
		m := small[seed%uint64(len(small))]
		if seed%7 == 0 {
			m = large[seed%uint64(len(large))]
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			outcome := m.try(t, seed)
			mu.Lock()
			defer mu.Unlock()
			outcomes[outcome]++
		})
	}
}
