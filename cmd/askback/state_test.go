package main

import (
	"context"
	"errors"
	"iter"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/tuple"
)

// savedWords is the savepoint of a step that has each word as a key and as its value.
type savedWords []string

func (words savedWords) Read(context.Context, []string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		m := &savepoint.Manifest{Steps: []savepoint.Step{{Name: "last", Tasks: 1, Settings: meaning.Step{Kind: meaning.Reduce, Keys: []string{"text"}},
			Tables: []savepoint.Table{{Name: "results", Form: "flat string"}}}}}
		more := true
		w := savepoint.NewWriter(m, savepoint.Options{Task: "last.0", Tasks: 1, Put: func(b []byte) { more = more && yield(b, nil) }})
		for _, word := range words {
			key := []byte(word)
			w.Add(&savepoint.Entry{Step: "last", Table: "results", Form: "flat string", Hash: tuple.Hash(key), Key: key, Value: append([]byte{byte(len(key))}, key...)})
		}
		if len(words) == 0 {
			m.Flights = []savepoint.Flight{{Link: savepoint.Link{From: "in", To: "last"}, ID: "0", Tuples: 809}}
		}
		w.End(m)
	}
}

func TestTuplesInFlightAreShown(t *testing.T) {
	file := filepath.Join(t.TempDir(), "savepoint")
	must.Get(savepoint.File(file).Write(t.Context(), savedWords{}))
	for _, args := range [][]string{{"state", "--savepoint", file, "last"}, {"savepoint", "--check", file}} {
		out, progress, err := compared(t.Context(), args...)
		if err != nil || !strings.Contains(out+progress, `809 tuples in flight to step "last"`) || strings.Contains(out, "nothing") {
			t.Errorf("%q: %v\n%s%s", args, err, out, progress)
		}
	}
}

func TestStateOfAFile(t *testing.T) {
	const hostile = "\x1b[2J\u009b\u202e\n"
	file := filepath.Join(t.TempDir(), "savepoint")
	must.Get(savepoint.File(file).Write(t.Context(), savedWords{"the", hostile}))
	for _, c := range []struct {
		args   []string
		want   string
		status int
	}{
		{nil, "STEP  KIND    TASKS  KEY   HOLDS\nlast  reduce  1      text  results\n", 0},
		{[]string{"--json"}, `{"name":"last","kind":"reduce","tasks":1,"keys":["text"],"holds":["results"]}` + "\n", 0},
		{[]string{"last", "--limit", "1"}, "KIND   STATE    KEY  VALUE\nvalue  results  the  \"the\"\nthere is more than these 1: --limit 0 prints all\n", 0},
		{[]string{"last", hostile}, "KIND   STATE    KEY                        VALUE\n" + `value  results  "\u001b[2J\u009b\u202e\n"  "\u001b[2J\u009b\u202e\n"` + "\n", 0},
		{[]string{"last", "--json"}, `{"kind":"value","state":"results","key":"the","value":"the"}
{"kind":"value","state":"results","key":"\u001b[2J\u009b\u202e\n","value":"\u001b[2J\u009b\u202e\n"}` + "\n", 0},
		{[]string{"last", "a"}, "", exitNoKey}, {[]string{"first"}, "", exitUsage}, {[]string{"words", "last", "the"}, "", exitUsage},
		{[]string{"--dir", "x"}, "", exitUsage}, {[]string{"--savepoint", file + "x"}, "", exitError},
	} {
		out, progress, err := compared(t.Context(), append([]string{"state", "--savepoint", file}, c.args...)...)
		if exitStatus(err) != c.status || out+progress != c.want {
			t.Errorf("%q: %v\n%s%s", c.args, err, out, progress)
		}
	}
}

// A topology that is stopped at a savepoint holds what the file has.
func TestStateOfACluster(t *testing.T) {
	suite.System(t)
	t.Parallel()
	out, stop := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--detection", "30s", "--dir", openDir(t))
	u, file := user{t, []string{"--server", address(t, out)}}, filepath.Join(t.TempDir(), "savepoint")
	user{t, nil}.do(slices.Concat([]string{"submit", script(t), "--name", "visits", "--workers", "2"}, u.args, []string{"--", "visits", file + "-gate"})...)
	window := regexp.MustCompile(`(?m)^window +windows +/cart +\S+Z to \S+Z +\d+$`)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if out, err := u.try("state", "visits", "count", "/cart"); window.MatchString(out) {
			break
		} else if time.Now().After(deadline) {
			t.Fatal(out, err)
		}
	}
	c := must.Get(client.Dial(client.Options{Connection: natscluster.Connection{Servers: address(t, out)}, Timeout: 30 * time.Second}))
	defer c.Close()
	from, key, took := c.State("visits"), "/cart", make([]time.Duration, 100)
	for i := range took {
		began := time.Now()
		for _, err := range inspect.Rows(t.Context(), from, inspect.Query{Step: "count", Key: &key}) {
			must.Do(t, err)
		}
		took[i] = time.Since(began)
	}
	slices.Sort(took)
	t.Logf("a lookup takes %v, and %v at p99", took[49], took[98])

	u.do("savepoint", "visits", file, "--stop")
	for _, step := range [][]string{nil, {"hits"}, {"clock"}, {"count"}, {"count", "/"}} {
		saved, _, err := compared(t.Context(), append([]string{"state", "--json", "--savepoint", file}, step...)...)
		got, _, failed := u.run("state", append([]string{"--json", "visits"}, step...)...)
		if err = errors.Join(err, failed); err != nil || saved == "" || !slices.Equal(slices.Sorted(strings.Lines(got)), slices.Sorted(strings.Lines(saved))) {
			t.Errorf("%q: %v: the file has\n%sand the tasks\n%s", step, err, saved, got)
		}
	}
	for args, want := range map[string]int{"visits count /none": exitNoKey, "visits none": exitUsage, "none count": exitNotFound} {
		if out, err := u.try(strings.Fields("state " + args)...); exitStatus(err) != want {
			t.Errorf("%s: %v\n%s", args, err, out)
		}
	}
	must.Do(t, stop())
}
