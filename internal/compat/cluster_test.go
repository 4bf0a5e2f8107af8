package compat

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// The fixture of a cluster is the directory of a site. It has no credentials, which would expire.
const (
	clusterFixture = "cluster"
	half           = "half"     // its topology
	copied         = "copy.log" // by "askback replay"
	copiedTask     = "stamp.0"
	fixtureStore   = "512MB" // so that the shares which its streams reserve fit on any machine

	// standIn is submitted in place of a program of many megabytes. It runs that of the site's "bin".
	standIn = "#!/usr/bin/env program\n"
)

func TestResumeCluster(t *testing.T) {
	suite.System(t)
	t.Parallel()
	bin := buildPresent(t)
	formats := nightly.Pick("format[18]", "format*")
	eachCluster(t, formats, func(t *testing.T, fixture []byte) { resumeCluster(t, bin, fixture) })
}

func TestReplayCopy(t *testing.T) { eachCluster(t, "format*", replayCopy) }

// eachCluster runs a test with the cluster of each format whose directory matches a pattern.
func eachCluster(t *testing.T, formats string, test func(*testing.T, []byte)) {
	paths := must.Get(filepath.Glob(filepath.Join("testdata", formats, clusterFixture+".tar.gz")))
	if len(paths) == 0 {
		t.Fatal("testdata has no cluster")
	}
	for _, path := range paths {
		t.Run(filepath.Base(filepath.Dir(path)), func(t *testing.T) { test(t, must.Get(os.ReadFile(path))) })
	}
}

// resumeCluster starts the processes of a fixture. Its topology waits until a rebuilt program resumes it.
func resumeCluster(t *testing.T, bin string, fixture []byte) {
	s := newSite(t)
	s.store = fixtureStore
	unpackTo(t, fixture, s.dir)
	s.startOpen(bin)
	s.checkWaits(bin, half)
	if started := must.Get(filepath.Glob(s.path(half, "first-*"))); len(started) > 0 {
		t.Fatalf("the stored program was started, and has written %q", started)
	}
	s.write("rebuilt", standIn+"# rebuilt\n", 0o755)
	must.Do(t, s.resume(bin, "rebuilt", half))
	s.finish(bin, half, scenario.Size)
	s.checkResumed(half, 10, scenario.Size*3/4)
}

// replayCopy replays a task. It must emit the lines that the cluster's sink wrote, stamps included.
func replayCopy(t *testing.T, fixture []byte) {
	dir := unpack(t, fixture)
	var wrote, got []string
	for _, path := range must.Get(filepath.Glob(filepath.Join(dir, half, "out/*"))) { // staged files too
		for line := range strings.Lines(string(must.Get(os.ReadFile(path)))) {
			wrote = append(wrote, strings.TrimSuffix(line, "\n"))
		}
	}
	e := &scenario.Env{
		Dir: t.TempDir(), Size: scenario.Size, Word: scenario.Secret,
		Read: func(string, int64) {}, Stamped: func(line string) { got = append(got, line) },
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	r, err := askback.Replay(ctx, scenario.Cluster.Build(e), copiedTask, askback.WithTaskLog(filepath.Join(dir, copied)))
	must.Do(t, err)
	// Beyond Recorded the order and the stamps are free. A stamp begins with the number of its item.
	recorded := func(lines []string) []string {
		return slices.Sorted(slices.Values(slices.DeleteFunc(lines, func(line string) bool {
			item := must.Get(strconv.ParseUint(strings.Fields(line[len(scenario.Unstamped(line)):])[1], 10, 64))
			return item <= r.From || item > r.Recorded
		})))
	}
	got, wrote = recorded(got), recorded(wrote)
	if r.From == 0 || len(wrote) < 10 {
		t.Errorf("%+v, with %d lines: want a replay from a snapshot, of 10 lines or more", r, len(wrote))
	}
	if !slices.Equal(got, wrote) {
		t.Errorf("the replay has emitted\n%q\nand the cluster\n%q", got, wrote)
	}
}

// runClusterHalf returns what a cluster leaves when all its processes are killed at once.
func runClusterHalf(t *testing.T, bin string) []byte {
	s := newSite(t)
	s.store = fixtureStore
	s.makeSecretsKey(bin)
	s.startOpen(bin)
	s.write("stand-in", standIn, 0o755)
	s.submit(bin, "stand-in", half, scenario.Size)

	const lines = 2 * scenario.Size / 10
	s.reaches(bin, half, lines/4)
	s.ask(bin, "replay", half, copiedTask, "--output", copied)
	s.reaches(bin, half, lines/2)
	must.Do(t, must.Get(janitor.Start(killAll, s.dir))())

	for _, name := range []string{"bin", "server.conf", "stand-in", half + "/first-a", half + "/first-b"} {
		must.Do(t, os.Remove(s.path(name)))
	}
	// As after a reboot: a supervisor must not look for these process ids, which others may have.
	boot := bytes.TrimSpace(must.Get(os.ReadFile("/proc/sys/kernel/random/boot_id")))
	for _, path := range must.Get(filepath.Glob(s.path("host-*/slots/*/*/*"))) {
		if must.Get(os.Stat(path)).Mode().IsRegular() {
			must.Do(t, os.WriteFile(path, bytes.ReplaceAll(must.Get(os.ReadFile(path)), boot, []byte("earlier")), 0o600))
		}
	}
	return pack(t, s.dir)
}

// makeSecretsKey makes the keys that seal secrets, and no others.
func (s *site) makeSecretsKey(bin string) {
	keys := s.TempDir()
	output(s.T, keys, filepath.Join(bin, "askback"), "auth", "init", "keys")
	must.Do(s, os.Mkdir(s.path("keys"), 0o700))
	for _, name := range []string{"keys/secrets.seed", "keys/secrets.pub"} {
		s.write(name, string(must.Get(os.ReadFile(filepath.Join(keys, name)))), 0o600)
	}
}

// startOpen starts one server, one nimbus and the supervisors, without credentials.
func (s *site) startOpen(bin string) {
	must.Do(s, os.Symlink(bin, s.path("bin")))
	address := s.address()
	s.env = append(s.env, "ASKBACK_SERVER=nats://"+address)
	config := fmt.Sprintf("listen: %s\njetstream { store_dir: store, max_file_store: %s }\n", address, s.store)
	s.write("server.conf", config, 0o644)
	s.start(bin, "server", "askback", "server", "--config", "server.conf")
	s.startNimbus(bin, "nimbus")
	for _, name := range supervisors {
		s.startSupervisor(bin, name)
	}
	s.awaitUp(bin)
}
