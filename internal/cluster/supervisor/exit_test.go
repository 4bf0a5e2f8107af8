package supervisor

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// The remedy for a lack of memory is that of the limit which the worker has.
func TestRemedies(t *testing.T) {
	killed := exit{known: true, signal: syscall.SIGKILL}
	for want, e := range map[string]ending{
		"raise Memory of its operators": {exit: killed, oom: true, limit: "128 MiB"},
		"more --worker-memory":          {exit: killed, oom: true, limit: "128 MiB", shared: true},
		"give the host more memory":     {exit: killed, oom: true},
		"if nobody kills it":            {exit: killed},
		"--worker-processes":            {exit: exit{known: true, code: 2}, report: report{noThread: true}, limit: "128 MiB"},
	} {
		if got := e.remedy(); !strings.Contains(got, want) {
			t.Errorf("%+v: %q, want %q", e, got, want)
		}
	}
	for _, e := range []ending{{exit: killed, hung: "it was silent"}, {exit: exit{known: true, code: 1}}} {
		if got := e.remedy(); got != "" {
			t.Errorf("%+v: %q", e, got)
		}
	}
}

// A worker that has written nothing for minutes is known to have lived until its relay ended.
func TestLivedWithoutOutput(t *testing.T) {
	out := &output{path: filepath.Join(t.TempDir(), "output")}
	if err := os.WriteFile(out.path, []byte("worker begins\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		began, stop := time.Now(), make(chan struct{})
		go out.touch(stop)
		time.Sleep(125*time.Second + touchEvery/2)
		close(stop)
		time.Sleep(29 * time.Second)
		if lived := out.lived(began).Sub(began); lived != 125*time.Second {
			t.Errorf("it lived for %v", lived)
		}
	})
}
