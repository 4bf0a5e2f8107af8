package jobs

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// Concurrent readers run in a process whose tasks are killed, and which is killed itself. The test judges
// what they have seen; served_victim_test.go has the job.
func TestHistoriesUnderKills(t *testing.T) {
	suite.System(t)
	const processes, tasksEach = 25, 7
	seed, dir := rand.Uint64(), t.TempDir()
	t.Log("seed", seed)
	h := readHistory{t: t, newest: map[string]int64{}, chains: map[link]bool{}, seen: map[string]int{}}
	r := rand.New(rand.NewPCG(seed, 0))
	for n := range processes {
		h.follow(victimRun{Dir: dir, Seed: seed + uint64(n), Kills: tasksEach}, r.IntN(400))
		if n%8 == 7 { // a drain right after the crash, and another plan
			h.follow(victimRun{Dir: dir, Drain: true, Plan: h.plan}, 0)
			h.plan++
		}
	}
	h.follow(victimRun{Dir: dir, Drain: true}, 0)
	h.checkChains(filepath.Join(dir, "chains.[0-9]*"))
	t.Logf("%d kills of tasks, %d of the process; reads: %v", h.kills, processes, h.seen)
	for _, kind := range []string{"count", "seldom", "chain", "window", "row", "served", "state", "listing"} {
		if h.seen[kind] < 100 {
			t.Errorf("only %d reads of the kind %s", h.seen[kind], kind)
		}
	}
	if h.kills < processes*tasksEach {
		t.Errorf("only %d kills of tasks", h.kills)
	}
}

// A readHistory is what the readers of all processes have seen.
type readHistory struct {
	t      *testing.T
	plan   int
	kills  int
	newest map[string]int64 // of each key, in the processes that have ended
	chains map[link]bool
	seen   map[string]int
}

// follow runs one process. Unless it drains, it is killed so many reads after its last kill of a task.
func (h *readHistory) follow(run victimRun, reads int) {
	t := h.t
	run.Plan = h.plan
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	var stderr strings.Builder
	cmd.Env = append(os.Environ(), victimVariable+"="+string(must.Get(json.Marshal(run))))
	cmd.Stderr = &stderr
	out := must.Get(cmd.StdoutPipe())
	must.Do(t, cmd.Start())
	// A busy machine may take long for all reads, so only silence counts as a hang. The process then prints its stacks.
	hang := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Signal(syscall.SIGQUIT) })
	defer hang.Stop()
	newest, kills, killed := map[string]int64{}, 0, false
	for lines := bufio.NewScanner(out); lines.Scan(); {
		hang.Reset(time.Minute)
		var s sighting
		must.Do(t, json.Unmarshal(lines.Bytes(), &s))
		if s.Kind == "kill" {
			kills++
			continue
		}
		h.judge(s)
		newest[s.Key] = max(newest[s.Key], s.N)
		if kills == run.Kills {
			reads--
		}
		if reads < 0 && !killed && !run.Drain {
			killed = cmd.Process.Kill() == nil
		}
	}
	if err := cmd.Wait(); !killed && (err != nil || !run.Drain) {
		t.Fatalf("the process %+v has ended after %d kills: %v\n%s", run, kills, err, stderr.String())
	}
	h.kills += kills
	for key, n := range newest {
		h.newest[key] = max(h.newest[key], n)
	}
}

func (h *readHistory) judge(s sighting) {
	h.seen[s.Kind]++
	floor := max(s.Floor, h.newest[s.Key])
	switch {
	case s.Wrong != "":
		h.t.Fatalf("%s: %s", s.Key, s.Wrong)
	case s.N < floor:
		h.t.Fatalf("%s went back from %d to %d", s.Key, floor, s.N)
	case s.Kind == "chain" && s.N > 0:
		h.chains[link{s.Key, s.N, s.Hash}] = true
	}
}

// checkChains compares the links that were read with those that the sink has committed.
func (h *readHistory) checkChains(pattern string) {
	for _, name := range must.Get(filepath.Glob(pattern)) {
		f := must.Get(os.Open(name))
		for d := json.NewDecoder(f); ; {
			var l link
			err := d.Decode(&l)
			if err == io.EOF {
				break
			}
			must.Do(h.t, err)
			delete(h.chains, l)
		}
		must.Do(h.t, f.Close())
	}
	for l := range h.chains {
		h.t.Fatalf("%d values were read that the job's output does not have, such as %+v", len(h.chains), l)
	}
}

func init() { roles[victimVariable] = runVictim }

func runVictim() {
	var run victimRun
	must.Get(0, json.Unmarshal([]byte(os.Getenv(victimVariable)), &run))
	if err := run.main(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
