//go:build unix

package main

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// sample runs one test of testdata/sample as a system test. It returns what the test wrote to its
// file, and what the check printed.
func sample(t *testing.T, test string) (r *pass, wrote, printed string, err error) {
	var out strings.Builder
	file := filepath.Join(t.TempDir(), "tries")
	r = &pass{out: &out, env: []string{"TRIES=" + file}}
	r.runJob(t.Context(), job{dir: "testdata/sample", run: []string{test}, system: []string{test}})
	return r, string(must.Get(os.ReadFile(file))), out.String(), errors.Join(r.errs...)
}

// Only a test that ran out of time, and did nothing else wrong, runs a second time.
func TestRetry(t *testing.T) {
	suite.System(t)
	for test, want := range map[string]struct {
		tries, flaky int
		passes       bool
		prints       string
	}{
		"TestGood":            {1, 0, true, "1 tests"},
		"TestLateOnce":        {2, 1, true, "out of time: no leader"},
		"TestLateTwice":       {2, 0, false, "out of time: no leader"},
		"TestWrongOnce":       {1, 0, false, "a tuple is lost"},
		"TestLateThenWrong":   {1, 0, false, "a tuple is lost"},
		"TestLateBesideWrong": {1, 0, false, "a tuple is lost"},
		"TestLateThenPanic":   {1, 0, false, "a broken invariant"},
	} {
		r, tries, printed, err := sample(t, test)
		if len(tries) != want.tries || len(r.flaky) != want.flaky || (err == nil) != want.passes || !strings.Contains(printed, want.prints) {
			t.Errorf("%s ran %d times, flaky %v, error %v; want %+v. It printed:\n%s", test, len(tries), r.flaky, err, want, printed)
		}
		if err != nil && !strings.Contains(err.Error(), want.prints) {
			t.Errorf("the error of %s does not say %q: %v", test, want.prints, err)
		}
	}
}

func TestLeftBehind(t *testing.T) {
	suite.System(t)
	if runtime.GOOS != "linux" {
		suite.Lacks(t, "only Linux lets a process adopt orphans")
	}
	_, pid, printed, err := sample(t, "TestLeaves")
	if err == nil || !strings.Contains(printed, "left behind, and is now killed: sleep 600") {
		t.Errorf("error %v, after:\n%s", err, printed)
	}
	if err := syscall.Kill(must.Get(strconv.Atoi(pid)), 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("process %s is still there: %v", pid, err)
	}
}
