package compat

import (
	"bufio"
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

var commit = flag.String("commit", "", "the commit whose fixtures TestWriteFixtures writes")

// TestWriteFixtures writes the fixtures that the format of a commit lacks. It keeps only those
// that the present code can resume.
func TestWriteFixtures(t *testing.T) {
	suite.System(t)
	if *commit == "" {
		t.Skip("a command, not a check: it needs -commit")
	}
	bin, format := buildCommit(t, *commit)
	pg := pgtest.StartLogical(t)
	lacking := 0
	for _, name := range fixtureNames() {
		path := must.Get(filepath.Abs(fixturePath(format, name)))
		if _, err := os.Stat(path); err == nil {
			continue
		}
		lacking++
		t.Run(name, func(t *testing.T) {
			var fixture []byte
			if name == clusterFixture {
				fixture = runClusterHalf(t, bin)
				resumeCluster(t, buildPresent(t), fixture)
				replayCopy(t, fixture)
			} else if s, ok := savedScenario(name); ok {
				fixture = runSaved(t, bin, s, pg)
				beginFrom(t, s, fixture, pg)
			} else {
				s := must.Get(scenario.Named(name))
				fixture = runHalf(t, bin, s, pg)
				resume(t, s, fixture, pg)
			}
			if !t.Failed() {
				must.Do(t, os.MkdirAll(filepath.Dir(path), 0o755))
				must.Do(t, os.WriteFile(path, fixture, 0o644))
			}
		})
	}
	if lacking == 0 {
		t.Fatalf("format %d has all its fixtures, and none is replaced: a release with a new one writes its own", format)
	}
	note := filepath.Join(filepath.Dir(fixturePath(format, "")), "COMMIT")
	known, _ := os.ReadFile(note) // missing for a new format
	if id := output(t, ".", "git", "rev-parse", *commit+"^{commit}"); !bytes.Contains(known, id) {
		must.Do(t, os.WriteFile(note, append(known, id...), 0o644))
	}
}

// runHalf returns what a scenario leaves when it is killed.
func runHalf(t *testing.T, bin string, s scenario.Scenario, pg *pgtest.Server) []byte {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	dir := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(dir, "out"), 0o755))
	args, stop := startOutside(t, bin, dir, s, pg)
	run := exec.CommandContext(ctx, filepath.Join(bin, "program"), append(args, s.Name())...)
	run.Dir = dir
	if said, err := run.CombinedOutput(); ctx.Err() != nil || fmt.Sprint(err) != "signal: killed" {
		t.Fatalf("the program did not kill itself: %v\n%s", err, said)
	}
	stop()
	return pack(t, dir)
}

// startOutside starts the servers of a scenario. It returns the program's flags for them, and a function that
// leaves their data in dir.
func startOutside(t *testing.T, bin, dir string, s scenario.Scenario, pg *pgtest.Server) (args []string, stop func()) {
	switch s.Outside {
	case scenario.NATS:
		server := exec.Command(filepath.Join(bin, "askback"), "server", "--listen", "127.0.0.1:0", "--dir", "store")
		server.Dir = dir
		said := bufio.NewReader(must.Get(server.StdoutPipe()))
		must.Do(t, server.Start())
		stop = func() { _, _ = server.Process.Kill(), server.Wait() } // both fail once it is dead
		t.Cleanup(stop)
		url := regexp.MustCompile(`nats://[\d.:]+`).FindString(must.Get(said.ReadString('\n')))
		return []string{"-server", url}, stop
	case scenario.Postgres:
		stop = func() { must.Do(t, os.WriteFile(filepath.Join(dir, "tables.sql"), dump(t, pg), 0o644)) }
		return []string{"-dsn", emptied(t, pg)}, stop
	case scenario.Services:
		all := startServices(t, dir)
		all.fill()
		return []string{"-kafka", all.broker.Addr, "-s3", all.store.URL, "-http", all.receiver.URL}, all.save
	}
	return nil, func() {}
}

// dump returns the statements that make all tables, without what depends on PostgreSQL's version.
func dump(t *testing.T, pg *pgtest.Server) []byte {
	e := scenario.Env{DSN: pg.DSN()}
	bin := must.Get(e.Query("SELECT setting FROM pg_config WHERE name = 'BINDIR'"))[0]
	text := output(t, ".", filepath.Join(bin, "pg_dump"), "--inserts", "--no-owner", "--no-privileges", e.DSN)
	return regexp.MustCompile(`(?m)^(--|\\|SET |SELECT pg_catalog.set_config|COMMENT ON SCHEMA).*\n`).ReplaceAll(text, nil)
}

// output runs a command in a directory, and returns what it prints.
func output(t *testing.T, dir string, args ...string) []byte {
	t.Helper()
	var complaints bytes.Buffer
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = dir, &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, &complaints)
	}
	return out
}
