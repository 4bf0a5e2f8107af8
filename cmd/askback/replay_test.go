package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/cluster/view"
)

// replayed executes both tasks of operator even again, here, from their logs in the cluster. Each number went to one of them, so where both replays overlap,
// each number is in one of them.
func replayed(t *testing.T, u user) {
	t.Helper()
	count, first, last := replayBoth(t, u)
	for deadline := time.Now().Add(time.Minute); first >= last && time.Now().Before(deadline); { // snapshots may fall between the two
		count, first, last = replayBoth(t, u)
	}
	if first >= last {
		t.Fatalf("the replays do not overlap: %d, %d", first, last)
	}
	for n := first; n <= last; n++ {
		if count[n] != 1 {
			t.Fatalf("number %d was consumed %d times, between %d and %d", n, count[n], first, last)
		}
	}
	for _, wrong := range [][2]string{{"even.7", "has no task even.7"}, {"last.0", "has no output"}} {
		if _, err := u.try("replay", "numbers", wrong[0], "--output", filepath.Join(t.TempDir(), "none")); err == nil || !strings.Contains(err.Error(), wrong[1]) {
			t.Errorf("%s: %v", wrong[0], err)
		}
	}
}

// replayBoth replays both tasks of even. It returns how often each number was consumed, and the range that both replays cover.
func replayBoth(t *testing.T, u user) (count map[int64]int, first, last int64) {
	t.Helper()
	count, first, last = map[int64]int{}, int64(0), int64(1)<<62
	for _, task := range []string{"even.0", "even.1"} {
		var numbersOf []int64
		for deadline := time.Now().Add(30 * time.Second); len(numbersOf) < 100; {
			file := filepath.Join(t.TempDir(), "numbers.log")
			var v view.Replay
			if err := json.Unmarshal([]byte(u.do("replay", "numbers", task, "--output", file, "--json")), &v); err != nil {
				t.Fatal(err)
			}
			if v.Tasks != 2 || v.Args[1] != task || v.Args[3] != file {
				t.Errorf("%+v", v)
			}
			numbersOf = nil
			listen = func(n int64) { numbersOf = append(numbersOf, n) }
			r, err := askback.Replay(t.Context(), numbers(), task, askback.WithTaskLog(file))
			listen = nil
			if err == nil && (r.To-r.From != uint64(len(numbersOf)) || r.Recorded > r.To) {
				t.Errorf("%+v: %s consumed %d numbers", r, task, len(numbersOf))
			}
			if time.Now().After(deadline) {
				t.Fatalf("%s consumed %d numbers: %+v, %v", task, len(numbersOf), r, err)
			}
		}
		first, last = max(first, numbersOf[0]), min(last, numbersOf[len(numbersOf)-1])
		for _, n := range numbersOf {
			count[n]++
		}
	}
	return count, first, last
}
