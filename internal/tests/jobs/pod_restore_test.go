//go:build linux

package jobs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// isWhole demands each sum at least once, and no other.
func (p *pod) isWhole() {
	p.Helper()
	p.catchesUp()
	got := slices.Compact(slices.Sorted(slices.Values(p.written())))
	if want := p.expected(); !slices.Equal(got, want) {
		p.Fatalf("the output has %v, want %v", got, want)
	}
}

func (p *pod) loseVolume() {
	p.signal(syscall.SIGKILL)
	p.must(os.RemoveAll(filepath.Join(p.dir, "store")))
}

// runsWithBackup is runs, and returns the backup that the start must take.
func (p *pod) runsWithBackup(image string, args ...string) string {
	p.Helper()
	before := len(p.backups())
	p.runs("the job should run", image, args...)
	p.until("it has taken a backup", func() bool { return len(p.backups()) > before })
	return p.backups()[before]
}

func TestVolumeIsLostSoonAfterADeploy(t *testing.T) {
	suite.System(t)
	p := newPod(t)
	p.runsWithBackup("")
	p.signal(syscall.SIGTERM)
	p.runsWithBackup("renamed,daily", "--rename-state=sum=revenue")
	p.flows()
	p.loseVolume()
	p.runs("the job should resume from its backup", "renamed,daily")
	p.isWhole()
}

// The chart's value restoreFrom stays in the arguments.
func TestRestoreFromASavepointOrFromNothing(t *testing.T) {
	suite.System(t)
	p := newPod(t)
	older := p.runsWithBackup("")
	for _, source := range []string{older, "empty:monday", "empty:tuesday"} {
		p.flows()
		p.catchesUp()
		p.signal(syscall.SIGKILL)
		last, times := p.sold, 0
		count := func() int {
			return len(slices.DeleteFunc(p.written(), func(sum int64) bool { return sum != last }))
		}
		times = count()
		p.runsWithBackup("", "--restore="+source)
		p.isWhole()
		if count() != times+1 {
			t.Fatalf("after --restore=%s, sum %d is written %d times, and was %d times", source, last, count(), times)
		}
		p.signal(syscall.SIGKILL)
		p.must(os.RemoveAll(older))
		p.runs("a restart should pass over the flag", "", "--restore="+source)
		if count() != times+1 {
			t.Fatalf("the restart has restored again:\n%s", p.log())
		}
	}
	p.loseVolume()
	p.runs("the job should resume from its backup", "", "--restore=empty:tuesday")
	if !strings.Contains(p.log(), "resumes from its newest backup") {
		t.Errorf("the job has begun afresh again:\n%s", p.log())
	}
	p.isWhole()
}

func TestRestoreAfterALostVolumePassesOverSpentFlags(t *testing.T) {
	suite.System(t)
	p := newPod(t)
	backup := p.runsWithBackup("", "--drop-state=sum")
	p.loseVolume()
	p.runs("the job should begin from its backup", "", "--drop-state=sum", "--restore="+backup)
	if !strings.Contains(p.log(), "--drop-state sum was for an earlier start") {
		t.Errorf("the flag is not passed over:\n%s", p.log())
	}
	p.isWhole()
}

// damageLog flips a bit in the log of a job that has ended.
func (p *pod) damageLog() {
	block := must.Get(filepath.Glob(filepath.Join(p.dir, "store/jetstream/$G/streams/askback-shop/msgs/*.blk")))[0]
	data := must.Get(os.ReadFile(block))
	data[30] ^= 1
	p.must(os.WriteFile(block, data, 0o600))
}

func TestEachDamageNeedsTheFlagOnce(t *testing.T) {
	suite.System(t)
	p := newPod(t)
	for range 2 {
		p.runs("the job should run", "")
		p.signal(syscall.SIGKILL)
		p.damageLog()
		p.start("")
		if p.flows() || !strings.Contains(p.log(), ": --restore (askback.WithRestore) goes on") {
			t.Fatalf("the damaged log is not refused with its remedy:\n%s", p.log())
		}
		p.runs("the remedy should work", "", "--restore")
		p.isWhole()
		p.signal(syscall.SIGKILL)
	}
	p.runs("the job should run", "")
	p.catchesUp()
	p.signal(syscall.SIGKILL)
	before := len(p.written())
	p.runs("a rollback to the revision with the flag should run", "", "--restore")
	if after := p.written()[before-1:]; !slices.IsSorted(after) || len(slices.Compact(slices.Clone(after))) < len(after) {
		t.Errorf("the flag was not needed, and has repeated output: %v", after)
	}
}

func TestDamageWithTheFlagLeftInPlace(t *testing.T) {
	suite.System(t)
	p := newPod(t)
	p.runs("the job should run", "", "--restore")
	p.signal(syscall.SIGKILL)
	p.damageLog()
	p.start("", "--restore")
	if p.flows() || !strings.Contains(p.log(), ": --restore=point:2 (") {
		t.Fatalf("the damaged log is not refused with its remedy:\n%s", p.log())
	}
	p.runs("the remedy should work", "", "--restore=point:2")
	p.isWhole()
}
