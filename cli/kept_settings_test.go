package cli_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// labels writes each number with the value of LABEL. After 300 it stops, or with --crash crashes.
// It starts only if its broker and its credentials are those that the file "outside" lists.
func labels() cli.Program {
	var broker, password string
	var crash bool
	var seen atomic.Int64
	return cli.Program{
		Flags: func(f *flag.FlagSet) {
			f.StringVar(&broker, "broker", os.Getenv("BROKER"), "")
			f.StringVar(&password, "password", os.Getenv("DB_PASSWORD"), "")
			f.BoolVar(&crash, "crash", false, "")
		},
		Build: func([]string) (topology.Topology, error) {
			catalog := os.Getenv("CATALOG_HOST")
			if catalog != "" && !slices.Contains(accepted(), catalog) {
				time.Sleep(time.Hour) // as a client that dials until it gets through
			}
			t := stream.New("labels")
			in := stream.From(t, "in", stream.Generate(0, func(i int64) int64 { return i }).Rate(2000))
			connects := func() *client { return &client{broker, password, os.Getenv("OPAQUE")} }
			label := func(_ *client, _ *stream.Context, i int64, out func(string)) error {
				if seen.Add(1) == 300 && os.Getenv("ASKBACK_KEPT") == "" {
					if crash {
						os.Exit(3)
					}
					_ = must.Get(os.FindProcess(os.Getpid())).Signal(syscall.SIGTERM)
				}
				out(fmt.Sprintf("%06d:%s", i, os.Getenv("LABEL")))
				return nil
			}
			labelled := stream.Process("label", connects, stream.On(in, label))
			stream.To(labelled.Global(), "out", files.Sink[string]("out/lines")).Isolate()
			return t, nil
		},
	}
}

type client struct{ broker, password, opaque string }

func accepted() []string { return strings.Fields(string(must.Get(os.ReadFile("outside")))) }

func (c *client) Open(*stream.Context) error {
	if !slices.Contains(accepted(), c.broker) {
		return bolt.Outage(errors.New("the broker does not answer"))
	}
	if !slices.Contains(accepted(), c.password) || !slices.Contains(accepted(), c.opaque) {
		return bolt.Permanent(errors.New("access denied"))
	}
	return nil
}

// A volume is the working directory of the program labels.
type volume struct {
	*testing.T
	dir string
}

func newVolume(t *testing.T) volume {
	v := volume{t, t.TempDir()}
	must.Do(t, os.Mkdir(filepath.Join(v.dir, "out"), 0o700))
	return v
}

// run starts the program. Words are flags or variables, and outside is what its services accept.
func (v volume) run(words, outside string, status int) string {
	v.Helper()
	must.Do(v, os.WriteFile(filepath.Join(v.dir, "outside"), []byte(outside), 0o600))
	c := program(v.T, "labels", "--dir=store", "--keep-program", "--exit-zero-on-drain", "--drain-timeout=1m")
	c.Path, c.Dir = must.Get(os.Executable()), v.dir
	for _, word := range strings.Fields(words) {
		if strings.HasPrefix(word, "-") {
			c.Args = append(c.Args, word)
		} else {
			c.Env = append(c.Env, word)
		}
	}
	said, _ := c.CombinedOutput() // the exit status is checked
	if c.ProcessState.ExitCode() != status {
		v.Fatalf("%s: exit status %d, want %d:\n%s", words, c.ProcessState.ExitCode(), status, said)
	}
	return string(said)
}

// checkOutput demands each number once, and that the label changes once at most, to the given one.
func (v volume) checkOutput(last string) {
	v.Helper()
	var lines []string
	for _, part := range must.Get(filepath.Glob(filepath.Join(v.dir, "out/lines.*[0-9]"))) {
		lines = append(lines, strings.Fields(string(must.Get(os.ReadFile(part))))...)
	}
	slices.Sort(lines)
	var labels []string
	for i, line := range lines {
		number, label, _ := strings.Cut(line, ":")
		if number != fmt.Sprintf("%06d", i) {
			v.Fatalf("line %d of the output is %s", i, line)
		}
		labels = append(labels, label)
	}
	labels = slices.Compact(labels)
	if len(labels) == 0 || len(labels) > 2 || labels[len(labels)-1] != last {
		v.Errorf("the labels are %q, and should end with %s", labels, last)
	}
}

func (v volume) checkNoneStored(values ...string) {
	v.Helper()
	must.Do(v, filepath.WalkDir(filepath.Join(v.dir, "store"), func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() || e.Name() == "program.exe" { // that is this test
			return err
		}
		text := must.Get(os.ReadFile(path))
		for _, value := range values {
			if bytes.Contains(text, []byte(value)) {
				v.Errorf("%s holds %s", path, value)
			}
		}
		return nil
	}))
}

// The settings of the first run of labels, and what its services accept then.
const (
	first   = "LABEL=old BROKER=a:9092 DB_PASSWORD=hunter2 OPAQUE=sesame2 HOSTNAME=pod-a --env=LABEL --env=BROKER "
	outside = "a:9092 hunter2 sesame2"
)

func TestKeptSettings(t *testing.T) {
	suite.System(t)
	const drains = "first runs with --drain\n"
	for name, c := range map[string]struct {
		before, after, outside, says, never string
	}{
		"the same":           {"", "--crash=false HOSTNAME=pod-b", outside, drains, "HOSTNAME"},
		"a setting":          {"", "LABEL=new", outside, drains, "has failed"},
		"a setting by --env": {"--env=LABEL=older", "--env=LABEL=new", outside, drains, "has failed"},
		"a password":         {"", "LABEL=new DB_PASSWORD=hunter3", "a:9092 hunter3 sesame2", drains, "has failed"},
		"a password flag": {
			"--password=hunter2", "LABEL=new --password=hunter3", "a:9092 hunter3 sesame2",
			drains, "has failed",
		},
		"a broker": {
			"", "LABEL=new BROKER=b:9092", "b:9092 hunter2 sesame2",
			"the new value of BROKER\n", "warning",
		},
		"a broker flag": {
			"", "LABEL=new --broker=b:9092", "b:9092 hunter2 sesame2",
			"the new value of --broker\n", "run the same",
		},
		"an undeclared credential": {"", "LABEL=new OPAQUE=sesame3", "a:9092 hunter2 sesame3", drains, "OPAQUE"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newVolume(t)
			v.run(first+c.before+" --crash", outside, 3)
			v.checkNoneStored("hunter2", "sesame2")
			said := v.run(first+c.after, c.outside, 0)
			if !strings.Contains(said, c.says) || strings.Contains(said, c.never) {
				t.Errorf("want %q, and no %q:\n%s", c.says, c.never, said)
			}
			if strings.Contains(c.after, "LABEL=new") {
				v.checkOutput("new")
			} else {
				v.checkOutput("old")
			}
		})
	}
}

// A restore that has failed on probation leaves the log as it was, and the next start may do without it.
func TestKeptProgramAppliesNoWithdrawnRestore(t *testing.T) {
	suite.System(t)
	t.Parallel()
	v := newVolume(t)
	v.run(first+"--crash", outside, 3)
	v.run(first+"--crash --restore=empty:mistake", "a:9092", 1)
	said := v.run(first+"LABEL=new", outside, 0)
	if strings.Contains(said, "from nothing") || strings.Contains(said, "has failed") {
		t.Errorf("the kept program should only drain the log:\n%s", said)
	}
	v.checkOutput("new")
}

func TestKeptProgramNeedsNoPlaceForBackups(t *testing.T) {
	suite.System(t)
	t.Parallel()
	v := newVolume(t)
	v.run(first+"--crash --savepoint-dir=mount/backups --if-lost=resume", outside, 3)
	mount := filepath.Join(v.dir, "mount")
	must.Do(t, os.RemoveAll(mount))
	must.Do(t, os.WriteFile(mount, nil, 0o600)) // no directory can be made there, as on a read-only root
	said := v.run(first+"LABEL=new", outside, 0)
	if strings.Contains(said, "has failed") {
		t.Errorf("the first attempt should drain the log:\n%s", said)
	}
	v.checkOutput("new")
}

func TestKeptProgramThatWaitsInBuild(t *testing.T) {
	suite.System(t)
	t.Parallel()
	v := newVolume(t)
	v.run(first+"CATALOG_HOST=c --env=CATALOG_HOST --crash --drain-timeout=1s", outside+" c", 3)
	said := v.run(first+"CATALOG_HOST=d --env=CATALOG_HOST LABEL=new", outside+" d", 0)
	if !strings.Contains(said, "its Build has not returned within 1s") {
		t.Errorf("the attempt with the recorded address should give up:\n%s", said)
	}
	v.checkOutput("new")
}
