package clustertest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestTrouble repairs jobs that cannot drain. Each ends with the output of a sequential program.
func TestTrouble(t *testing.T) {
	suite.System(t)
	t.Parallel()
	f := develop(t, 24)
	all := map[string]func(*patient){
		"rollback": (*patient).rolledBack, "saved": (*patient).saved, "resumed": (*patient).resumed,
		"down": (*patient).sinkDown, "exits": (*patient).exits, "skipped": (*patient).skipped,
		"rekeyed": (*patient).rekeyed,
	}
	if nightly.Pick(false, true) { // a call counts as hung after 10 s
		all["hangs"] = (*patient).hangs
	}
	var jobs sync.WaitGroup // they mostly wait
	defer jobs.Wait()
	for name, story := range all {
		jobs.Go(func() {
			t.Run(name, func(t *testing.T) {
				p := &patient{fixture: *f, name: name, home: filepath.Join(f.dir, name)}
				p.t = t
				must.Do(t, errors.Join(os.Mkdir(p.home, 0o700), os.Chmod(p.home, 0o777)))
				defer func() {
					if t.Failed() {
						for _, command := range []string{"explain", "describe"} {
							out, _ := p.askback("operate", command, name)
							t.Logf("%s", out)
						}
					}
				}()
				story(p)
				p.put(20, 1)
				p.wrote()
				p.end(name)
			})
		})
	}
}

func (p *patient) rolledBack() {
	p.begin("", "1")
	p.do("", p.upgrade("check,panic")...)
	p.do("", "rebalance", p.name, "--parallel", "accounts=3")
	p.poison()
	p.fails()
	p.do("in flight", "rollback", p.name)
}

func (p *patient) saved() {
	p.begin("error", "2")
	account, balance := p.poison()
	before := p.fails()
	p.do(balance, "state", p.name, "accounts", account)
	p.do("check", p.upgrade("check", "--dry-run")...)
	p.refused("a negative amount", p.upgrade("check,error")...)
	if is := p.describe(p.name).Topology; is.Status != cluster.Failed || is.Instance != before.Instance || is.Reason != before.Reason {
		p.t.Fatalf("after a failed upgrade %s is %s: %s", is.Instance, is.Status, is.Reason)
	}
	file := filepath.Join(p.home, "savepoint")
	p.do("", "savepoint", p.name, file, "--stop")
	p.end(p.name)
	p.put(200, 1)
	p.do("in flight", p.with("check", "submit", "--name", p.name, "--workers", "2", "--from", file)...)
}

// resumed: a repair from the log fails too, while the topology is held for it.
func (p *patient) resumed() {
	p.begin("error", "1")
	p.poison()
	p.fails()
	p.refused("a negative amount", p.with("error,again", "submit", "--name", p.name, "--resume")...)
	p.do("in flight", p.upgrade("check", "--parallel", "accounts=3")...)
}

// rekeyed: tasks whose key function contradicts their snapshots fail, and can be parked for an upgrade.
func (p *patient) rekeyed() {
	p.begin("", "1")
	p.refused("other keys", p.with("rekeyed", "submit", "--name", p.name, "--resume")...)
	p.fails()
	p.refused(`cannot take the state of "accounts"`, p.upgrade("rekeyed,check", "--parallel", "accounts=1")...)
	p.do("although", p.upgrade("rekeyed,check", "--parallel", "accounts=1", "--keep-state", "accounts")...)
}

// skipped: a task that was parked for a question goes on in its own instance.
func (p *patient) skipped() {
	p.begin("error", "1")
	p.input([]byte("-1\n"))
	failure := p.fails().Failure
	p.do("balances", "state", p.name, "accounts")
	p.do("", "skip", p.name, failure.Skip)
}

func (p *patient) sinkDown() {
	p.begin("audit", "2")
	must.Do(p.t, os.WriteFile(filepath.Join(p.home, "down"), nil, 0o644))
	p.put(100, 1)
	p.suffers("refuses connections")
	p.do("", "rebalance", p.name, "--parallel", "accounts=3")
	p.put(100, 1)
	p.refused("--drop-state audit.in-flight", p.upgrade("")...)
	p.do("100 tuples in flight", p.upgrade("audit,stub")...)
	p.eventually(20*time.Second, "the audit has all lines", func() bool {
		return slices.Equal(slices.Compact(p.lines("audit")), p.want)
	})
}

func (p *patient) exits() {
	p.begin("exit", "1")
	p.poison()
	p.suffers("has ended")
	p.do("", "savepoint", p.name, filepath.Join(p.home, "savepoint"))
	p.do("balances", "state", p.name, "accounts")
	p.do("", p.upgrade("check", "--parallel", "accounts=3")...)
}

func (p *patient) hangs() {
	p.begin("hang", "2")
	p.poison()
	p.suffers(`operator "accounts"`)
	p.do("in flight", p.upgrade("check")...)
}

// A patient is a job of the program faulty, and the sequential program beside it.
type patient struct {
	fixture
	name, home string
	balances   [7]int64
	want       []string     // sorted
	send       func([]byte) // takes the input in place of the file, unless it is nil
}

// with returns a command that ends with the program.
func (p *patient) with(words string, command ...string) []string {
	return append(command, p.program("faulty"), "--", "-dir", p.home, "-with", words)
}

func (p *patient) upgrade(words string, flags ...string) []string {
	return p.with(words, append([]string{"upgrade", p.name}, flags...)...)
}

func (p *patient) try(command []string) (string, error) {
	out, err := p.askback("operate", slices.Insert(command, 1, "--timeout=50s")...)
	p.t.Logf("%s: %s%v", command[0], out, err)
	return string(out), err
}

func (p *patient) do(prints string, command ...string) {
	p.t.Helper()
	if out, err := p.try(command); err != nil || !strings.Contains(out, prints) {
		p.t.Fatalf("want a success with %q", prints)
	}
}

func (p *patient) refused(why string, command ...string) {
	p.t.Helper()
	if _, err := p.try(command); err == nil || !strings.Contains(err.Error(), why) {
		p.t.Fatalf("want a refusal with %q", why)
	}
}

func (p *patient) begin(words, workers string) {
	p.put(50, 1)
	p.do("", p.with(words, "submit", "--name", p.name, "--workers", workers)...)
	p.wrote()
}

// put appends the next numbers to the input, with a sign.
func (p *patient) put(count int, sign int64) {
	var text []byte
	for range count {
		n := int64(len(p.want) + 1)
		balance := &p.balances[n%7]
		*balance = (*balance*31 + sign*n) % 1_000_000_007
		text, p.want = fmt.Appendln(text, sign*n), append(p.want, fmt.Sprint(sign*n, *balance))
	}
	slices.Sort(p.want)
	p.input(text)
}

func (p *patient) input(text []byte) {
	if p.send != nil {
		p.send(text)
		return
	}
	f := must.Get(os.OpenFile(filepath.Join(p.home, "in.jsonl"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644))
	_, err := f.Write(text)
	must.Do(p.t, errors.Join(err, f.Close()))
}

// poison puts a negative number among others. It returns the state that this one meets.
func (p *patient) poison() (account, balance string) {
	p.put(30, 1)
	n := (len(p.want) + 1) % 7
	account, balance = fmt.Sprint(n), fmt.Sprint(p.balances[n])
	p.put(1, -1)
	p.put(200, 1)
	return account, balance
}

func (p *patient) fails() (is view.Topology) {
	p.t.Helper()
	p.eventually(20*time.Second, "it fails", func() bool { is = p.describe(p.name).Topology; return is.Status == cluster.Failed })
	p.put(50, 1) // these must not overtake
	return is
}

func (p *patient) suffers(text string) {
	p.t.Helper()
	p.eventually(20*time.Second, "a problem has "+text, func() bool { return strings.Contains(fmt.Sprint(p.describe(p.name).Problems), text) })
}

func (p *patient) lines(pattern string) (all []string) {
	for _, name := range must.Get(filepath.Glob(filepath.Join(p.home, pattern))) {
		all = append(all, strings.FieldsFunc(string(must.Get(os.ReadFile(name))), func(r rune) bool { return r == '\n' })...)
	}
	slices.Sort(all)
	return all
}

func (p *patient) wrote() {
	p.t.Helper()
	var got []string
	p.eventually(20*time.Second, "all lines are written", func() bool { got = p.lines("out*[0-9]"); return len(got) >= len(p.want) })
	must.Do(p.t, diff(got, p.want))
}
