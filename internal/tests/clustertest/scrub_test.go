package clustertest

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/netlab"
	"github.com/askback/askback/internal/testkit/suite"
)

// Keys of the program tally, which no compression shortens.
const (
	deletedKey = "Zq7Xw4Vn9Kp2Jr5Hy8"
	keptKey    = "Bt3Mc6Ld1Gf0Ws4Ue7"
)

// TestScrubLocal deletes a key of a job that is idle from then on, and searches all files of its directory.
func TestScrubLocal(t *testing.T) {
	suite.System(t)
	t.Parallel()
	f := prepare(t)
	j, store := f.newTally(), filepath.Join(f.dir, "store")
	begin := func() *netlab.Process {
		return f.op.Start("tally", f.program("tally"), "-at", j.dir, "--dir", store, "--restore-point-every", "2s")
	}
	job := begin()
	j.fill()
	j.delete(filepath.Join(store, "jetstream"), filepath.Join(store, "state"))
	f.run("scrub", "--dir", store)
	j.scrubbed(store)

	// The job has no snapshot yet, only the savepoint of the scrub.
	job.Kill()
	job = begin()
	j.count()
	j.scrubbed(store)

	// A scrub amid input, after which the same process goes on.
	j.feed(strings.Repeat(keptKey+"\n", 5000))
	j.counted += 5000
	f.run("scrub", "--dir", store)
	j.count()
	saved := filepath.Join(f.dir, "saved")
	f.run("savepoint", "--dir", store, saved)
	j.scrubbed(saved)
	j.exact()
	if said := job.Tail(1 << 20); strings.Contains(said, "WARN") || strings.Contains(said, "warning") {
		t.Errorf("the job has warned:\n%s", said)
	}
}

// TestScrub is the same for the files of all servers and supervisors of a cluster.
func TestScrub(t *testing.T) {
	suite.System(t)
	t.Parallel()
	f := start(t)
	j := f.newTally()
	program := []string{f.program("tally"), "--", "-at", j.dir, "--restore-point-every", "2s"}
	operate[view.Topology](f, slices.Concat([]string{"submit", "--workers", "2"}, program)...)
	operate[struct{}](f, slices.Concat([]string{"upgrade", "tally"}, program)...)
	j.fill()
	hosts := []string{filepath.Join(f.dir, "s1"), filepath.Join(f.dir, "s2"), filepath.Join(f.dir, "s3")}
	stores := must.Get(filepath.Glob(filepath.Join(f.dir, "store*")))
	f.eventually(30*time.Second, "a supervisor has the key", func() bool {
		j.count()
		return holding(t, deletedKey, hosts...) != nil
	})
	j.delete(stores...)
	if _, err := f.askback("view", "scrub", "tally"); err == nil || !strings.Contains(err.Error(), "operate") {
		t.Errorf("a scrub by a user of role view: %v", err)
	}
	operate[view.Topology](f, "scrub", "tally")
	all := slices.Concat(hosts, stores)
	ended := time.Now()
	within(time.Minute, func() bool { return holding(t, deletedKey, all...) == nil })
	t.Logf("the key has gone %v after the command", time.Since(ended).Round(time.Second))
	j.scrubbed(all...)
	j.count()
	operate[struct{}](f, "rollback", "tally") // the scrub has not replaced the earlier program
	j.count()
	j.exact()
}

// A tallyJob is the input and the output of the program tally.
type tallyJob struct {
	f       *fixture
	dir     string
	counted int // how often the input has keptKey
}

var tallySteps = []string{"small", "large", "disk"}

func (f *fixture) newTally() *tallyJob {
	j := &tallyJob{f: f, dir: f.shared("tally")}
	j.feed("")
	return j
}

func (j *tallyJob) feed(lines string) {
	in := must.Get(os.OpenFile(filepath.Join(j.dir, "in"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644))
	_, err := in.WriteString(lines)
	if err := errors.Join(err, in.Close()); err != nil {
		j.f.t.Fatal(err)
	}
}

// fill gives the job deletedKey as its first value, which becomes a sample, and then its large state.
func (j *tallyJob) fill() {
	var lines strings.Builder
	lines.WriteString(deletedKey + "\n")
	for n := range 50_000 {
		fmt.Fprintf(&lines, "+key%d\n", n)
	}
	j.feed(lines.String())
	j.count()
}

// delete deletes deletedKey, once each of some directories has it.
func (j *tallyJob) delete(dirs ...string) {
	j.f.t.Helper()
	for _, dir := range dirs {
		j.f.eventually(30*time.Second, dir+" has the key", func() bool {
			j.count() // a checkpoint on disk ends with a snapshot
			return holding(j.f.t, deletedKey, dir) != nil
		})
	}
	j.feed("-" + deletedKey + "\n")
	j.count()
}

// count counts keptKey once more, and waits for the output.
func (j *tallyJob) count() {
	j.f.t.Helper()
	j.feed(keptKey + "\n")
	j.counted++
	j.f.eventually(30*time.Second, "the key is counted", func() bool {
		lines := j.output()
		end := fmt.Sprint(" ", keptKey, " ", j.counted)
		lacks := func(step string) bool { return !slices.Contains(lines, step+end) }
		return !slices.ContainsFunc(tallySteps, lacks)
	})
}

// output returns the lines about keptKey.
func (j *tallyJob) output() (lines []string) {
	for _, path := range must.Get(filepath.Glob(filepath.Join(j.dir, "out*"))) {
		if filepath.Ext(path) == ".tmp" {
			continue
		}
		lines = append(lines, strings.Split(string(must.Get(os.ReadFile(path))), "\n")...)
	}
	return slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, keptKey) })
}

// exact checks that each step has written each count once.
func (j *tallyJob) exact() {
	j.f.t.Helper()
	var want []string
	for _, step := range tallySteps {
		for n := range j.counted {
			want = append(want, fmt.Sprint(step, " ", keptKey, " ", n+1))
		}
	}
	slices.Sort(want)
	if err := diff(slices.Sorted(slices.Values(j.output())), want); err != nil {
		j.f.t.Error(err)
	}
}

// scrubbed checks that no file has deletedKey, and that the same search finds the other one.
func (j *tallyJob) scrubbed(roots ...string) {
	j.f.t.Helper()
	if left := holding(j.f.t, deletedKey, roots...); left != nil {
		j.f.t.Errorf("the deleted key is still in %v", left)
	}
	if holding(j.f.t, keptKey, roots...) == nil {
		j.f.t.Errorf("the search does not even find the other key in %v", roots)
	}
}

// holding returns the files that have a key: as it is, or in base64, as in the samples of a step's input.
func holding(t testing.TB, key string, roots ...string) (paths []string) {
	t.Helper()
	forms := []string{key}
	for shift := range 3 {
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(key[shift:shift+15])))
	}
	search := func(path string, d fs.DirEntry, err error) error {
		var data []byte
		if err == nil && d.Type().IsRegular() {
			data, err = os.ReadFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // it was removed meanwhile
			return nil
		}
		if slices.ContainsFunc(forms, func(form string) bool { return bytes.Contains(data, []byte(form)) }) {
			paths = append(paths, path)
		}
		return err
	}
	for _, root := range roots {
		if err := filepath.WalkDir(root, search); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}
