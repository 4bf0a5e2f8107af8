package connecttest

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/msgid"
)

// childVariable is set in the environment of a child. Its standard input has the settings and then
// the numbers for allow, as JSON. On its standard output it writes reports, among what else the test
// prints.
const childVariable = "CONNECTTEST_CHILD"

// reportMark precedes a report, on its line.
const reportMark = "connecttest report: "

// A report is a status, or a value that the recorder has got.
type report struct {
	Status  *status `json:",omitempty"`
	Channel string
	Seq     msgid.Seq
	Text    string
}

// serve is the child. It does not return.
func (k *connector) serve(t *testing.T) {
	in := json.NewDecoder(os.Stdin)
	var set settings
	if err := in.Decode(&set); err != nil {
		t.Fatalf("%s is set, and no parent sends settings: %v", childVariable, err)
	}
	send := func(r report) {
		text, _ := json.Marshal(r) // it has only numbers and strings
		fmt.Printf("%s%s\n", reportMark, text)
	}
	r := k.run(t.Context(), t, set, newRecords(set.Seed, k.each), func(channel string, seq msgid.Seq, text string) {
		send(report{Channel: channel, Seq: seq, Text: text})
	})
	go func() {
		for n := 0; in.Decode(&n) == nil; {
			r.allow(n)
		}
		os.Exit(1) // the parent has gone
	}()
	for last := (status{}); ; time.Sleep(poll) {
		if s := r.status(); s != last {
			last = s
			send(report{Status: &s})
		}
	}
}

// A child is a run in another process.
type child struct {
	cmd   *exec.Cmd
	in    *json.Encoder
	ended chan struct{}

	last   atomic.Pointer[status] // only listen stores it
	killed atomic.Bool
}

// spawn starts the test binary with only the subtest of the case.
func (c *trial) spawn(set settings) run {
	set = c.complete(set)
	var pattern []string
	for name := range strings.SplitSeq(c.t.Name(), "/") {
		pattern = append(pattern, "^"+regexp.QuoteMeta(name)+"$")
	}
	self, err := os.Executable()
	c.must(err)
	p := &child{cmd: exec.Command(self, "-test.run="+strings.Join(pattern, "/"), "-test.v"), ended: make(chan struct{})}
	temp := c.t.TempDir() // a killed child removes nothing
	p.cmd.Env = append(os.Environ(), childVariable+"=1", "TMPDIR="+temp, "GOTMPDIR="+temp)
	in, err := p.cmd.StdinPipe()
	c.must(err)
	out, err := p.cmd.StdoutPipe()
	c.must(err)
	p.cmd.Stderr = p.cmd.Stdout
	c.must(p.cmd.Start())
	c.t.Cleanup(p.stop)
	go p.listen(out, c.got)
	p.in = json.NewEncoder(in)
	_ = p.in.Encode(set) // listen reports a child that has ended
	return p
}

func (p *child) listen(out io.Reader, got *received) {
	defer close(p.ended)
	var printed strings.Builder
	for lines := bufio.NewReader(out); ; {
		line, err := lines.ReadString('\n')
		var r report
		switch _, text, marked := strings.Cut(line, reportMark); {
		case !marked || json.Unmarshal([]byte(text), &r) != nil:
			printed.WriteString(line)
		case r.Status == nil:
			got.record(r.Channel, r.Seq, r.Text)
		default:
			p.last.Store(r.Status)
		}
		if err != nil {
			break
		}
	}
	_ = p.cmd.Wait() // ProcessState has the result
	last := p.status()
	if last.Ended = true; !p.killed.Load() {
		last.Err = cmp.Or(last.Err, fmt.Sprintf("the child process has ended by itself (%v). It must reach the same subtest as its parent, and Open must "+
			"need nothing but the address. It has printed:\n%s", p.cmd.ProcessState, printed.String()))
	}
	p.last.Store(&last)
}

func (p *child) allow(records int) { _ = p.in.Encode(records) } // listen reports a child that has ended

func (p *child) status() status { return *cmp.Or(p.last.Load(), new(status)) }

func (p *child) stop() {
	p.killed.Store(true)
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.ended
}
