package files_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

var traces = []string{
	`12:00:01 ERROR payment failed
java.lang.IllegalStateException: no card
	at shop.Pay.charge(Pay.java:17)
	Suppressed: java.io.IOException: closed
		at shop.Pay.close(Pay.java:40)
Caused by: java.sql.SQLException: gone
	... 12 more`,
	`12:00:02 INFO one line`,
	`Exception in thread "main" shop.Broken
	at shop.Main.main(Main.java:3)`,
	`ERROR:root:lookup failed
Traceback (most recent call last):
  File "a.py", line 2, in <module>
    d["k"]
    ~^^^^^
KeyError: 'k'

During handling of the above exception, another exception occurred:

Traceback (most recent call last):
  File "a.py", line 4, in <module>
KeyboardInterrupt`,
	`INFO: started`,
	`panic: runtime error: invalid memory address or nil pointer dereference
[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x47e0a2]

goroutine 7 [running]:
example.com/shop.(*Cart).Add(0x0, {0x4b1c20, 0x1})
	/src/shop/cart.go:12 +0x22
main.work()
	/src/main.go:9 +0x1d
created by main.main in goroutine 1
	/src/main.go:5 +0x1a
exit status 2`,
	`größe 日本語`,
}

func drop(t testing.TB, dir, name, text string) string {
	path := filepath.Join(dir, name)
	must.Do(t, os.WriteFile(path, []byte(text), 0o666))
	return path
}

func texts(entries []files.LogEntry) (all []string) {
	for _, e := range entries {
		all = append(all, e.Text)
	}
	return all
}

func wantAll[T comparable](t testing.TB, got []T, want ...T) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("got  %#v\nwant %#v", got, want)
	}
}

func joinText(t *testing.T, f format.Format[files.LogLine], text string, options ...files.JoinOption) (*streamtest.Harness, stream.Stream[files.LogEntry]) {
	h := streamtest.New(t)
	return h, files.JoinLog(stream.From(h.Topology(), "lines", files.Read(f, drop(t, t.TempDir(), "a.log", text))), "entries", options...)
}

func TestEnrich(t *testing.T) {
	type row struct {
		A    string
		File string `csv:"-" json:"-"`
		Line int64  `csv:"-" json:"-"`
	}
	for name, c := range map[string]struct {
		format format.Format[row]
		text   string
	}{
		"lines": {format.JSON[row](), "\n{\"A\":\"x\"}\n\n{\"A\":\"y\"}"},
		"array": {format.JSON[row](), "[\n{\"A\":\n\"x\"},\n{\"A\":\"y\"}]"},
		"csv":   {format.CSV[row](), "A,B\nx,\"1\n2\"\ny,\n"},
	} {
		t.Run(name, func(t *testing.T) {
			h, path := streamtest.New(t), drop(t, t.TempDir(), "a", c.text)
			in := files.Read(c.format, path).Enrich(func(r *row, at files.Origin) { r.File, r.Line = at.File, at.Line })
			out := streamtest.Out(h, "out", stream.From(h.Topology(), "in", in))
			h.Finish()
			wantAll(t, out.Values(), row{"x", path, 2}, row{"y", path, 4})
		})
	}
	h := streamtest.New(t)
	in := files.Read(format.Text(), drop(t, t.TempDir(), "a", "x")).Enrich(func(*string, files.Origin) { panic("oh") })
	streamtest.Out(h, "out", stream.From(h.Topology(), "in", in))
	if err := h.TryFinish(); err == nil || !strings.Contains(err.Error(), "a:1: the function of Enrich panicked") {
		t.Errorf("the error is %v", err)
	}
}

func TestJoinLogOptions(t *testing.T) {
	const text = "\n 0\n1 a\r\n\nb\n\n2 c\\\n3 d"
	const group = "failed\n  + Exception Group Traceback (most recent call last):\n  +-+---------------- 1 ----------------\n    | ValueError: 1\n    +------------------------------------"
	for name, c := range map[string]struct {
		options []files.JoinOption
		text    string
		want    []string
	}{
		"none":      {nil, text, []string{" 0", "1 a", "b", "2 c\\", "3 d"}},
		"begins":    {[]files.JoinOption{files.BeginsWith(`^\d`)}, text, []string{" 0", "1 a\n\nb", "2 c\\", "3 d"}},
		"continues": {[]files.JoinOption{files.ContinuesWith(`^3`), files.ContinuesWith(`^1`)}, text, []string{" 0\n1 a", "b", "2 c\\\n3 d"}},
		"group":     {[]files.JoinOption{files.Traces()}, group + "\nINFO: next", []string{group, "INFO: next"}},
		"traces":    {[]files.JoinOption{files.Traces()}, strings.Join(traces, "\n"), traces},
	} {
		t.Run(name, func(t *testing.T) {
			h, entries := joinText(t, files.PlainLog(), c.text, c.options...)
			out := streamtest.Out(h, "out", entries)
			h.Finish()
			wantAll(t, texts(out.Values()), c.want...)
		})
	}
}

// containerLog writes entries as a runtime does, in parts of any length, and returns what they were.
func containerLog(r *rand.Rand, path string, docker bool) (log string, want []files.LogEntry) {
	type part struct {
		text  string
		whole bool
		entry string // that it begins
	}
	streams, parts := []string{"stdout", "stderr"}, [2][]part{}
	for i := range parts {
		for _, k := range r.Perm(len(traces))[:2] {
			entry := traces[k]
			for rest := range strings.SplitSeq(traces[k], "\n") {
				for whole := false; !whole; entry = "" {
					n := min(len(rest), 1+r.IntN(1+2*len(rest)))
					whole = n == len(rest) && r.IntN(8) > 0
					parts[i], rest = append(parts[i], part{rest[:n], whole, entry}), rest[n:]
				}
			}
		}
	}
	for line := int64(1); len(parts[0])+len(parts[1]) > 0; line++ {
		i := r.IntN(2)
		if len(parts[i]) == 0 {
			i = 1 - i
		}
		p, at := parts[i][0], time.Unix(1_740_000_000, line).UTC()
		if parts[i] = parts[i][1:]; p.entry != "" {
			want = append(want, files.LogEntry{File: path, Line: line, Time: at, Stream: streams[i], Text: p.entry})
		}
		tag, end := "P", ""
		if p.whole {
			tag, end = "F", `\n`
		}
		if when := at.In(time.FixedZone("", 3600)).Format(time.RFC3339Nano); docker {
			text := strings.NewReplacer(`"`, `\"`, "\t", `\t`, "<", `\u003c`).Replace(p.text)
			log += fmt.Sprintf(`{"log":"%s%s","stream":%q,"attrs":{"a":"b"},"time":%q}`+"\n", text, end, streams[i], when)
		} else {
			log += fmt.Sprintf("%s %s %s %s\n", when, streams[i], tag, p.text)
		}
	}
	return log, want
}

// byStream keeps the order within each stream of each file.
func byStream(entries []files.LogEntry) []files.LogEntry {
	slices.SortStableFunc(entries, func(a, b files.LogEntry) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Stream, b.Stream))
	})
	return entries
}

func TestJoinLogWithKills(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	r, dir := rand.New(rand.NewPCG(seed, 0)), t.TempDir()
	var want []files.LogEntry
	for i := range 2 {
		name := fmt.Sprint(i, ".log")
		log, entries := containerLog(r, filepath.Join(dir, name), i == 1)
		drop(t, dir, name, log)
		want = append(want, entries...)
	}
	byStream(want)
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		lines := stream.From(h.Topology(), "lines", files.Read(files.ContainerLog(), dir).AtOnce(2))
		out := streamtest.Out(h, "out", files.JoinLog(lines, "entries", files.Traces()))
		h.Finish()
		wantAll(t, byStream(out.Values()), want...)
	})
}

func TestContainerLogEdges(t *testing.T) {
	const at = "2026-01-31T12:00:00.5Z"
	h, entries := joinText(t, files.ContainerLog(), strings.Join([]string{
		at + " stdout F",
		at + " stdout P:x 50%\r",
		at + " stdout F  all\r",
		"",
		`{"log":"\u00e4\ud83d\ude00\r\n","stream":"stdout","time":"` + at + `"}`,
		`{"log":"\"\ud83d\ude00\\u0041` + "\xc3" + `","stream":"stdout","time":"` + at + `"}`,
		`{"log":"` + "\xa4" + `\n","stream":"stdout","time":"` + at + `"}`,
		`{"log":"no end","stream":"stderr","time":"` + at + `"}`,
	}, "\n"))
	out := streamtest.Out(h, "out", entries)
	h.Finish()
	wantAll(t, texts(out.Values()), "50%\r all", "ä😀", `"😀\u0041ä`, "no end")
	if got := out.Values(); got[2].Partial || !got[3].Partial {
		t.Errorf("only the last is partial: %+v", got)
	}

	decoder := must.Get(files.ContainerLog().NewDecoder())
	for _, bad := range []string{
		"hello", at, at + " stdout", at + " stdout X a", at + " stdin F a", "2026-01-31 stdout F a", "{", "{}",
		`{"log":7,"stream":"stdout","time":"` + at + `"}`, `{"log":null,"stream":"stdout","time":"` + at + `"}`, `{"log":"a\n","stream":"stdout"}`,
	} {
		if err := decoder.Decode(context.Background(), []byte(bad), new(files.LogLine)); err == nil {
			t.Errorf("%q is taken for a line", bad)
		}
	}
}

func TestOversizeEntry(t *testing.T) {
	const at = "2026-01-31T12:00:00Z stdout "
	long := "long\n 1234\n 5678\n 9"
	text := at + "F a\n" + at + "F " + strings.ReplaceAll(long, "\n", "\n"+at+"F ") + "\n" + at + "F b\n" +
		strings.Repeat(at+"P 123456\n", 5) + at + "F !\n" + at + "F 0123456789\n"
	h, entries := joinText(t, files.ContainerLog(), text, files.Traces(), files.MaxEntry(10))
	out, dead := streamtest.Out(h, "out", entries), streamtest.Out(h, "dead", stream.DeadLetters[files.LogEntry](entries))
	h.Finish()
	wantAll(t, texts(out.Values()), "a", "b", "0123456789")
	pieces := map[int64]string{}
	for _, d := range dead.Values() {
		pieces[d.Value.Line] += d.Value.Text
	}
	if len(pieces) != 2 || pieces[2] != long || pieces[7] != strings.Repeat("123456", 5)+"!" {
		t.Errorf("the dead letters have %#v", pieces)
	}

	h, entries = joinText(t, files.ContainerLog(), text, files.Traces(), files.MaxEntry(10))
	streamtest.Out(h, "out", entries)
	if err := h.TryFinish(); err == nil || !strings.Contains(err.Error(), "a.log:2: the entry has more than 10 bytes") {
		t.Errorf("the error is %v", err)
	}
}

func TestDecodeLog(t *testing.T) {
	type event struct {
		N      int
		Stream string
		At     time.Time
	}
	const at = "2026-01-31T12:00:00Z "
	h, entries := joinText(t, files.ContainerLog(), at+"stdout P {\"N\"\n"+at+"stderr F starting\n"+at+"stdout F :1}\n"+at+"stderr F {}\n")
	events := files.DecodeLog(entries, "events", format.JSON[event](), func(v *event, e files.LogEntry) { v.Stream, v.At = e.Stream, e.Time })
	dead := streamtest.Out(h, "dead", stream.DeadLetters[files.LogEntry](events))
	timed := stream.AssignTime(events, "clock", func(e event) time.Time { return e.At }, time.Second)
	out := streamtest.Out(h, "out", stream.Map(timed, "text", func(e event) string { return string(must.Get(json.Marshal(e))) }))
	h.Finish()
	wantAll(t, out.Values(), `{"N":1,"Stream":"stdout","At":"2026-01-31T12:00:00Z"}`, `{"N":0,"Stream":"stderr","At":"2026-01-31T12:00:00Z"}`)
	if d := dead.Values(); len(d) != 1 || d[0].Value.Text != "starting" || !strings.Contains(d[0].Reason, "a.log:2") {
		t.Errorf("the dead letters are %+v", d)
	}
}

func TestJoinLogRefuses(t *testing.T) {
	type lines = stream.Stream[files.LogLine]
	step := func(in lines) lines { return stream.Map(in, "step", func(l files.LogLine) files.LogLine { return l }) }
	// The pulses of one source would end the entries of the other, lines would overtake each other, and a step could drop pulses.
	for i, c := range []struct {
		before func(a, b lines) lines
		want   string
	}{
		{func(a, b lines) lines { return stream.Merge(a, b) }, "reads several streams"},
		{func(a, b lines) lines { return step(stream.Merge(a, b)) }, `reads step "step"`},
		{func(a, _ lines) lines { return step(a.Rebalance()) }, `reads step "step"`},
		{func(a, _ lines) lines { return step(a) }, `reads step "step"`},
		{func(a, _ lines) lines { return a }, ""},
	} {
		top := stream.New("two")
		follow := func(name string) lines {
			return stream.From(top, name, files.Follow(files.PlainLog(), name)).Parallel(2)
		}
		a, b := follow("a"), follow("b")
		for name, in := range map[string]lines{"entries": c.before(a, b), "other": b} {
			stream.To(files.JoinLog(in, name), name+"-out", files.Sink[files.LogEntry](name, files.JSON()))
		}
		if _, err := askback.Plan(top); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: the error is %v, want %q", i, err, c.want)
		}
	}
	for want, option := range map[string]files.JoinOption{`BeginsWith("(")`: files.BeginsWith("("), "MaxEntry(0)": files.MaxEntry(0)} {
		t.Run(want, func(t *testing.T) {
			h, entries := joinText(t, files.PlainLog(), "a", option)
			streamtest.Out(h, "out", entries)
			if err := h.TryFinish(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the error is %v", err)
			}
		})
	}
}
