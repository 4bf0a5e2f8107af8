package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/suite"
)

// A reading is a request for logs that is being answered.
type reading struct {
	s    *site
	sub  *nats.Subscription
	text strings.Builder
}

// ask asks for logs.
func (s *site) ask(q cluster.LogsRequest) *reading {
	s.Helper()
	inbox := s.nc.NewInbox()
	sub, err := s.nc.SubscribeSync(inbox)
	if err != nil {
		s.Fatal(err)
	}
	text, _ := json.Marshal(q)
	if err := s.nc.PublishRequest(s.p.Host(host, cluster.VerbLogs), inbox, text); err != nil {
		s.Fatal(err)
	}
	return &reading{s: s, sub: sub}
}

// next reads a message; it reports false at the end. An error is the request's refusal.
func (r *reading) next() (bool, error) {
	r.s.Helper()
	for {
		m, err := r.sub.NextMsg(limit)
		if err != nil {
			r.s.Fatal(err)
		}
		if text := m.Header.Get(micro.ErrorHeader); text != "" {
			return false, &cluster.RequestError{Code: cluster.ErrCode(m.Header.Get(micro.ErrorCodeHeader)), Text: text}
		}
		if m.Header.Get(cluster.LogsAlive) != "" {
			continue
		}
		if len(m.Data) == 0 {
			return false, nil
		}
		if m.Data[len(m.Data)-1] != '\n' {
			r.s.Errorf("a message ends within a line: %q", m.Data)
		}
		r.text.Write(m.Data)
		return true, nil
	}
}

// all reads to the end.
func (r *reading) all() ([]string, error) {
	r.s.Helper()
	for {
		more, err := r.next()
		if err != nil {
			return nil, err
		}
		if !more {
			return strings.Split(strings.TrimSuffix(r.text.String(), "\n"), "\n"), nil
		}
	}
}

func TestLogs(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	s.supervise(nil)
	r := s.record("words", "beat")
	s.put(r)
	slot := slotOf(r)
	s.shows(slot, cluster.ProcessRunning, nil)
	q := cluster.LogsRequest{Instance: slot.Instance, Slot: slot.Number}
	s.within("twenty lines", func() bool {
		lines, err := s.ask(q).all()
		return err == nil && len(lines) >= 20
	})
	q.Tail, q.Task = 5, "count.0"
	lines, err := s.ask(q).all()
	if err != nil || len(lines) != 5 {
		t.Fatalf("%q, %v: want five lines", lines, err)
	}
	for _, line := range lines {
		if !strings.Contains(line, `"task":"count.0"`) {
			t.Errorf("a line of another task: %s", line)
		}
	}

	t.Log("following, until the client has gone")
	q.Follow, q.Tail = true, 1
	follow := s.ask(q)
	for strings.Count(follow.text.String(), "\n") < 5 {
		if more, err := follow.next(); !more || err != nil {
			t.Fatal(more, err)
		}
	}
	_ = follow.sub.Unsubscribe()

	t.Log("invalid requests")
	for _, test := range []struct {
		q    cluster.LogsRequest
		code cluster.ErrCode
	}{
		{cluster.LogsRequest{Instance: "../x"}, cluster.CodeBadRequest},
		{cluster.LogsRequest{Instance: slot.Instance, Slot: -1}, cluster.CodeBadRequest},
		{cluster.LogsRequest{Instance: slot.Instance, Slot: 1, Task: "a\nb"}, cluster.CodeBadRequest},
		{cluster.LogsRequest{Instance: slot.Instance, Slot: 1, Tail: -1}, cluster.CodeBadRequest},
		{cluster.LogsRequest{Instance: slot.Instance, Slot: 7}, cluster.CodeNotFound},
	} {
		_, err := s.ask(test.q).all()
		if refused, ok := err.(*cluster.RequestError); !ok || refused.Code != test.code {
			t.Errorf("%+v: %v", test.q, err)
		}
	}
	_ = s.nc.PublishRequest(s.p.Host(host, cluster.VerbLogs), "askback.event.cluster", []byte("{}"))

	t.Log("clients that went away make room")
	for range 2 * mostReaders {
		q.Tail = 1
		f := s.ask(q)
		if _, err := f.next(); err != nil {
			if refused, ok := err.(*cluster.RequestError); !ok || refused.Code != cluster.CodeUnavailable {
				t.Fatal(err)
			}
		}
		_ = f.sub.Unsubscribe()
	}
	s.within("room", func() bool {
		f := s.ask(q)
		_, err := f.next()
		_ = f.sub.Unsubscribe()
		return err == nil
	})
}

func TestOutput(t *testing.T) {
	o := &output{path: filepath.Join(t.TempDir(), "logs", "output"), most: 1000, files: 2}
	r := &relayed{output: o}
	defer r.close()
	follow := &follower{out: o, wanted: lineFilter("")}
	defer follow.close()
	var followed []string
	read := func() { follow.read(t.Context(), func(line []byte) { followed = append(followed, string(line)) }) }
	var text []byte
	for n := range 200 {
		text = fmt.Appendf(text, "line %d of the output\n", n)
		if n%3 == 0 { // a chunk is several lines, and part of one
			r.write(text[:len(text)-5])
			text = append(text[:0], text[len(text)-5:]...)
		}
		if n%7 == 0 {
			read()
			read()
		}
	}
	r.write(text)
	for range 3 {
		read()
	}
	for n, line := range followed {
		if line != fmt.Sprintf("line %d of the output\n", n) {
			t.Fatalf("line %d that was followed is %q", n, line)
		}
	}
	if len(followed) != 200 {
		t.Errorf("%d lines were followed, want 200", len(followed))
	}
	lines, after, cut := o.tail(t.Context(), 60, lineFilter(""))
	defer after.close()
	if len(lines) != 60 || string(lines[0]) != "line 140 of the output\n" || string(lines[59]) != "line 199 of the output\n" || after.at != o.size() || cut {
		t.Errorf("the tail is %q, at %d of %d, cut %v", lines, after.at, o.size(), cut)
	}
	files, _ := filepath.Glob(o.path + "*")
	if len(files) != 3 {
		t.Errorf("files %v, want three", files)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		info, err2 := os.Stat(file)
		if err != nil || err2 != nil || info.Size() > 1100 || info.Mode().Perm() != 0o600 || !strings.HasSuffix(string(text), " of the output\n") {
			t.Errorf("%s: %v, %v, ends %q", file, info, err, text[max(0, len(text)-30):])
		}
	}
}

// Output that cannot be written is dropped and counted, the file says so when it can be written again, and one that cannot be
// renamed does not grow for ever.
func TestOutputThatCannotBeWritten(t *testing.T) {
	above := filepath.Join(t.TempDir(), "logs")
	o := &output{path: filepath.Join(above, "output"), most: 1000, files: 1}
	r := &relayed{output: o}
	defer r.close()
	if err := write(above, "a file where the directory should be"); err != nil {
		t.Fatal(err)
	}
	r.write([]byte("lost\n"))
	r.write([]byte("lost, too\n"))
	if err := os.Remove(above); err != nil {
		t.Fatal(err)
	}
	r.write([]byte("kept\n"))
	text, err := os.ReadFile(o.path)
	if err != nil || !strings.HasPrefix(string(text), "\naskback: 15 bytes of output were dropped here: ") || !strings.HasSuffix(string(text), "\nkept\n") {
		t.Errorf("%q, %v", text, err)
	}
	if err := os.MkdirAll(filepath.Join(o.older(1), "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	for n := range 1000 {
		r.write(fmt.Appendf(nil, "line %d\n", n))
		if size := o.size(); size > 1100 {
			t.Fatalf("the file that cannot be renamed has %d bytes", size)
		}
	}
}

// A disk that stands still stops the worker for a moment only; what is dropped then is counted.
func TestSlowDisk(t *testing.T) { synctest.Test(t, slowDisk) }

func slowDisk(t *testing.T) {
	queue := make(chan chunkOf, 1)
	began := time.Now()
	if !enqueue(queue, chunkOf{}, false) || enqueue(queue, chunkOf{}, false) {
		t.Error("a full queue takes a chunk, or one with room takes none")
	}
	if took := time.Since(began); took < relayWait {
		t.Errorf("the worker has waited %v only", took)
	}
	for range 1000 {
		if enqueue(queue, chunkOf{}, true) {
			t.Fatal("a full queue takes a chunk")
		}
	}
	if took := time.Since(began); took > 2*relayWait {
		t.Errorf("the worker waits again for a disk that stands still: %v", took)
	}
}

func TestLongLines(t *testing.T) {
	o := &output{path: filepath.Join(t.TempDir(), "output"), most: 1 << 20}
	if err := write(o.path, strings.Repeat("x", 3*maxLine+5)+"\nshort\nunfinished"); err != nil {
		t.Fatal(err)
	}
	lines, after, cut := o.tail(t.Context(), 100, lineFilter(""))
	defer after.close()
	if len(lines) != 5 || len(lines[0]) != maxLine+1 || string(lines[3]) != "xxxxx\n" || string(lines[4]) != "short\n" || after.at != 3*maxLine+12 || cut {
		t.Errorf("%d lines, at %d, cut %v", len(lines), after.at, cut)
	}
}

// The newest lines are found at the end of a file of any length, and a request for many long ones returns some.
func TestTailIsBounded(t *testing.T) {
	o := &output{path: filepath.Join(t.TempDir(), "output"), most: 1 << 20, files: 4}
	if err := errors.Join(write(o.path, ""), os.Truncate(o.path, 1<<40)); err != nil {
		t.Fatal(err)
	}
	f, err := o.open()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	for n := range 3 {
		if _, err := fmt.Fprintf(f, "\nline %d", n); err != nil {
			t.Fatal(err)
		}
	}
	lines, after, cut := o.tail(t.Context(), 2, lineFilter(""))
	after.close()
	if len(lines) != 2 || string(lines[0]) != "line 0\n" || string(lines[1]) != "line 1\n" || !cut {
		t.Errorf("%d lines, the last %.20q, cut %v", len(lines), lines[len(lines)-1], cut)
	}
	ended, end := context.WithCancel(t.Context())
	end()
	if lines, after, _ := o.tail(ended, 2, lineFilter("")); len(lines) > 0 {
		after.close()
		t.Errorf("%d lines were read for a request that has ended", len(lines))
	}

	if err := write(o.path, strings.Repeat(strings.Repeat("x", 1000)+"\n", 9000)); err != nil {
		t.Fatal(err)
	}
	lines, after, cut = o.tail(t.Context(), mostTail, lineFilter(""))
	after.close()
	if kept := len(lines) * 1001; kept > mostKept || kept < mostKept-1001 || !cut {
		t.Errorf("%d bytes, cut %v: want %d", kept, cut, mostKept)
	}
}

func TestPruneLogs(t *testing.T) {
	d := dir(t.TempDir())
	if err := d.make(); err != nil {
		t.Fatal(err)
	}
	slot := func(instance cluster.Instance) cluster.WorkerSlot {
		return cluster.WorkerSlot{Instance: instance, Supervisor: "me"}
	}
	for _, s := range []cluster.WorkerSlot{slot("used-aaaaaaaa"), slot("old-aaaaaaaa"), slot("new-aaaaaaaa")} {
		if err := os.MkdirAll(d.of("logs", s), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := write(d.output(s), "x"); err != nil {
			t.Fatal(err)
		}
		if s.Instance != "new-aaaaaaaa" {
			if err := os.Chtimes(d.output(s), time.Now().Add(-time.Hour), time.Now().Add(-time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
	}
	d.pruneLogs(time.Now().Add(-time.Minute), func(s cluster.WorkerSlot) bool { return s.Instance == "used-aaaaaaaa" }, "me")
	left, _ := filepath.Glob(filepath.Join(string(d), "logs", "*"))
	if len(left) != 2 {
		t.Errorf("left: %v", left)
	}
}

// The output of a worker that has written nothing for long stays, unlike that of one that has ended.
func TestOutputOfQuietWorkerStays(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	quiet, ended := s.record("a", "beat"), s.record("b", "beat") // they are looked at in that order
	for _, r := range []*cluster.Record{quiet, ended} {
		if err := os.MkdirAll(dir(s.dir).of("logs", slotOf(r)), 0o700); err != nil {
			t.Fatal(err)
		}
		output, old := dir(s.dir).output(slotOf(r)), time.Now().Add(-time.Hour)
		if err := errors.Join(write(output, "written long ago\n"), os.Chtimes(output, old, old)); err != nil {
			t.Fatal(err)
		}
	}
	s.put(quiet)
	s.supervise(func(c *Config) { c.KeepLogs = time.Minute })
	s.within("old output is removed", func() bool {
		_, err := os.Stat(dir(s.dir).output(slotOf(ended)))
		return errors.Is(err, os.ErrNotExist)
	})
	if text, err := os.ReadFile(dir(s.dir).output(slotOf(quiet))); !strings.HasPrefix(string(text), "written long ago\n") {
		t.Errorf("the worker's output is %q, %v", text, err)
	}
}
