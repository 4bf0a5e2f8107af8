package cli

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/testkit/must"
)

// keeperOf returns the keeper of a command line, in the present environment.
func keeperOf(words string) *keeper {
	p := Program{Args: "[path ...]", Flags: func(f *flag.FlagSet) {
		for _, name := range []string{"brokers", "label", "db-password"} {
			f.String(name, "", "")
		}
	}}
	return must.Get(p.parse(strings.Fields("--keep-program --dir d " + words))).newKeeper(nil)
}

func TestOnlyDeclaredVariablesCount(t *testing.T) {
	t.Setenv("LABEL", "one")
	const declared = "--env LABEL"
	for name, want := range map[string]bool{"LABEL": true, "DB_PASSWORD": false, "STRIPE_KEY": false} {
		before := keeperOf(declared).now.Built
		t.Setenv(name, "another")
		differs := keeperOf(declared).now.Built != before
		if differs != want {
			t.Errorf("%s counts: %v, want %v", name, differs, want)
		}
	}
}

// Release 0.4 recorded all variables.
func TestUndeclaredVariableWithItsRecordedValueHasNotChanged(t *testing.T) {
	t.Setenv("LABEL", "one")
	t.Setenv("CATALOG_HOST", "one")
	was := keeperOf("--env LABEL --env CATALOG_HOST").now
	was.Settings = slices.DeleteFunc(was.Settings, func(s setting) bool { return !s.Variable })
	t.Setenv("LABEL", "two")
	addresses, others := was.changes(keeperOf("").now)
	if len(addresses) != 0 || !slices.Equal(others, []string{"LABEL"}) {
		t.Errorf("%v and %v have changed", addresses, others)
	}
}

func TestOrderOfAttempts(t *testing.T) {
	t.Setenv("LABEL", "old")
	was := keeperOf("--brokers a:9092 --db-password one --env=LABEL in.csv").now.withoutSecrets()
	t.Setenv("LABEL", "new")
	now := keeperOf("--brokers=b:9092 --db-password=two --env=LABEL in.csv").now
	c := keptCopy(t.TempDir())
	describe := func() (all []string) {
		for _, a := range c.reorder(attemptsFor(was, now)) {
			label := "new"
			if slices.Contains(was.environment(now, a.fresh), "LABEL=old") {
				label = "old"
			}
			all = append(all, fmt.Sprint(a.how, " ", label, " ", was.arguments(now, a.fresh)[3:], " ", a.impatient))
		}
		return all
	}
	const recorded = " [--brokers a:9092 --db-password=two --env=LABEL in.csv] "
	const moved = " [--brokers=b:9092 --db-password=two --env=LABEL in.csv] "
	want := []string{
		"drain old" + recorded + "true", "drain old" + moved + "true",
		"park old" + recorded + "true", "park old" + moved + "true",
		"park old" + moved + "false",
	}
	check := func(when string, want []string) {
		t.Helper()
		if !slices.Equal(describe(), want) {
			t.Errorf("%s:\n%s\nwant\n%s", when, strings.Join(describe(), "\n"), strings.Join(want, "\n"))
		}
	}
	check("at first", want)
	must.Do(t, c.begin(attempt{how: "drain"}))
	check("after a kill", slices.Concat(want[1:4], want[:1], want[4:]))
	must.Do(t, c.begin(attempt{how: "drain"}))
	must.Do(t, c.begin(attempt{how: "drain"}))
	check("after three", want[1:])
	c.forgetAttempts()
	check("at the next start", want)
}

// otherCopy returns the directory of another program, with its executable.
func otherCopy(t *testing.T) keptCopy {
	const executable = "another program"
	c := keptCopy(filepath.Join(t.TempDir(), must.Get(build.Digest(strings.NewReader(executable)))+"-1-2"))
	must.Do(t, os.Mkdir(string(c), 0o700))
	must.Do(t, os.WriteFile(c.path(keptProgram), []byte(executable), 0o700))
	return c
}

func TestDamagedCopyIsRefused(t *testing.T) {
	k, c := keeperOf("--label x"), otherCopy(t)
	must.Do(t, c.write(k.now))
	for _, file := range []string{keptProgram, keptSettings} {
		whole := must.Get(os.ReadFile(c.path(file)))
		refused := func(damage string) {
			_, err := c.read(k.line.split)
			if err == nil {
				t.Errorf("%s %s is accepted", file, damage)
			}
		}
		for at := 0; at < len(whole); at += 1 + len(whole)/100 {
			flipped := slices.Clone(whole)
			flipped[at] ^= 1 << (at % 8)
			must.Do(t, os.WriteFile(c.path(file), flipped, 0o700))
			refused(fmt.Sprint("with a flip at ", at))
			must.Do(t, os.WriteFile(c.path(file), whole[:at], 0o700))
			refused(fmt.Sprint("cut at ", at))
		}
		must.Do(t, os.Remove(c.path(file)))
		refused("missing")
		must.Do(t, os.WriteFile(c.path(file), whole, 0o700))
		must.Get(c.read(k.line.split))
	}
}

func TestSameProgramReplacesADamagedCopy(t *testing.T) {
	k, c := keeperOf(""), keptCopy(filepath.Join(t.TempDir(), build.Program()+"-1-2"))
	must.Do(t, c.write(k.now))
	must.Do(t, os.Truncate(c.path(keptProgram), 100))
	must.Get(c.read(k.line.split))
	must.Do(t, checkDigest(c.path(keptProgram), build.Program()))
}

func TestSecretsAreNotRecorded(t *testing.T) {
	t.Setenv("DB_PASSWORD", "hunter2")
	t.Setenv("GIVEN", "hunter2")
	t.Setenv("STRIPE_KEY", "hunter2")
	secret := filepath.Join(t.TempDir(), "secret")
	must.Do(t, os.WriteFile(secret, []byte("hunter2"), 0o600))
	k := keeperOf("--db-password hunter2 --secret-file GIVEN=" + secret + " --secret-env GIVEN postgres://u:hunter2@h/d")
	c := otherCopy(t)
	must.Do(t, c.write(k.now))
	for _, s := range must.Get(c.read(k.line.split)).Settings {
		if strings.Contains(fmt.Sprintf("%s", s.Words), "hunter2") {
			t.Errorf("the record has %s", s.Name)
		}
	}

	must.Do(t, askback.SecretFile(keptSecret, secret))
	t.Cleanup(func() { must.Do(t, askback.SecretFile(keptSecret, "")) })
	must.Get(c.read(k.line.split)) // it was sealed before the job had that secret
	must.Do(t, c.write(k.now))
	must.Get(c.read(k.line.split))
	must.Do(t, os.WriteFile(secret, []byte("another"), 0o600))
	_, err := c.read(k.line.split)
	if err == nil {
		t.Error("the record opens with another secret")
	}
}

func TestCopyOfRelease03(t *testing.T) {
	t.Setenv("LABEL", "new")
	k, c := keeperOf("--brokers b:9092"), otherCopy(t)
	args := []string{"--dir", "d", "--removed", "x", "--brokers", "a:9092", "--keep-program"}
	text := strings.Join(args, "\x00") + "\x00"
	must.Do(t, os.WriteFile(c.path(keptArguments), []byte(text), 0o600))
	was := must.Get(c.read(k.line.split))
	if !slices.Equal(was.arguments(k.now, nil), args) || !slices.Equal(was.environment(k.now, nil), os.Environ()) {
		t.Errorf("want its arguments and this environment, got %q", was.arguments(k.now, nil))
	}
	second := attemptsFor(was, k.now)[1]
	if !slices.Contains(was.arguments(k.now, second.fresh), "b:9092") {
		t.Errorf("the second attempt, %v, lacks the new broker", second)
	}
	for at := range len(text) {
		must.Do(t, os.WriteFile(c.path(keptArguments), []byte(text[:at]), 0o600))
		_, err := c.read(k.line.split)
		if err == nil {
			t.Errorf("arguments that are cut at %d are accepted", at)
		}
	}
}
