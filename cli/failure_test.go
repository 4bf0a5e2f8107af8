package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

func repeatBadly(n int64) string { return strings.Repeat("x", int(n)-5) }

func panics([]string) (topology.Topology, error) {
	top := stream.New("shop")
	in := stream.From(top, "in", stream.Generate(3, func(i int64) int64 { return i }))
	stream.Map(in, "repeat", repeatBadly).Isolate()
	return top, nil
}

func TestPanicFitsTheTerminationMessage(t *testing.T) {
	var out, complaints bytes.Buffer
	p := Program{Name: "shop", Build: panics}
	exit := p.main(t.Context(), []string{"--dir", t.TempDir()}, &out, &complaints)
	all := complaints.String()
	_, afterCause, _ := strings.Cut(all, "negative Repeat count\n")
	if exit != 1 || !strings.HasPrefix(afterCause, "shop: at github.com/askback/askback/cli.repeatBadly (") {
		t.Errorf("exit status %d, and the user's frame should follow the cause:\n%s", exit, all)
	}
	tail := all[max(0, len(all)-tailBytes):]
	for _, want := range []string{`"repeat"`, "negative Repeat count", "failure_test.go:", "nothing is lost: repair"} {
		if !strings.Contains(tail, want) {
			t.Errorf("the termination message lacks %q:\n%s", want, tail)
		}
	}
	lines := strings.Split(strings.TrimSpace(all), "\n")
	last := lines[len(lines)-1]
	if strings.Count(all, "run the same command again") != 1 || !strings.HasPrefix(last, "shop: nothing is lost") {
		t.Errorf("want one remedy, on the last line:\n%s", all)
	}
}

func panicsInBuild([]string) (topology.Topology, error) {
	var descend func(int)
	descend = func(depth int) {
		if depth == 0 {
			panic("no such pattern")
		}
		descend(depth - 1)
	}
	descend(30)
	return nil, nil
}

func TestPanicInBuildFitsTheTerminationMessage(t *testing.T) {
	var complaints bytes.Buffer
	p := Program{Name: "shop", Build: panicsInBuild}
	exit := p.main(t.Context(), nil, io.Discard, &complaints)
	all := complaints.String()
	tail := all[max(0, len(all)-tailBytes):]
	const want = "no such pattern\nshop: at github.com/askback/askback/cli.panicsInBuild"
	if exit != 1 || !strings.Contains(tail, want) {
		t.Errorf("exit status %d, and the termination message should have the cause and its frame:\n%s", exit, tail)
	}
}

func TestOnlyTheRemedyThatApplies(t *testing.T) {
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "bad"), []byte("1\ntwo\n"), 0o600))
	for file, want := range map[string][]string{
		"missing": {"no such file or directory"},
		"bad":     {"bad:2", "shop: nothing is lost: to go on without such records, declare DeadLetters"},
	} {
		p := Program{Name: "shop", Build: func([]string) (topology.Topology, error) {
			top := stream.New("shop")
			in := stream.From(top, "in", files.Read(format.JSON[int](), filepath.Join(dir, file)))
			stream.To(in, "out", files.Write(format.JSON[int](), filepath.Join(t.TempDir(), "out")))
			return top, nil
		}}
		var complaints bytes.Buffer
		p.main(t.Context(), []string{"--dir", t.TempDir()}, io.Discard, &complaints)
		lines := strings.Split(strings.TrimSpace(complaints.String()), "\n")
		if !slices.EqualFunc(lines, want, strings.Contains) || strings.Count(complaints.String(), "DeadLetters") > 1 {
			t.Errorf("want lines with %q:\n%s", want, &complaints)
		}
	}
}

func TestStayUp(t *testing.T) {
	for name, c := range map[string]struct {
		build         func([]string) (topology.Topology, error)
		cause, metric string
	}{
		"a task fails": {panics, "negative Repeat count", `state="failed"`},
		"Build panics": {panicsInBuild, "no such pattern", "askback_ready 0"},
		"it cannot start": {
			func([]string) (topology.Topology, error) { return nil, errors.New("no <such> table") },
			"no &lt;such&gt; table", "askback_ready 0",
		},
	} {
		t.Run(name, func(t *testing.T) {
			probes, page, key := freeAddress(), freeAddress(), uiKey(t)
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			exit, dir := make(chan int, 1), t.TempDir()
			go func() {
				p := Program{Name: "shop", Build: c.build}
				args := []string{"--dir", dir, "--probes", probes, "--http", page, "--stay-up", "1h"}
				exit <- p.main(ctx, args, io.Discard, io.Discard)
			}()
			awaitAnswer(t, page+key+"/topology/shop?tab=events", 200, "failed: ")
			for _, tab := range []string{"", "recoveries", "time", "workers"} {
				awaitAnswer(t, page+key+"/topology/shop?tab="+tab, 200, c.cause)
			}
			awaitAnswer(t, probes+"/livez", 200, "ok")
			awaitAnswer(t, probes+"/readyz", 503, `{"ready":false}`)
			awaitAnswer(t, probes+"/metrics", 200, c.metric)
			awaitAnswer(t, probes+"/metrics", 200, "askback_ready 0")
			interrupt()
			status := <-exit
			if status != 1 {
				t.Errorf("exit status %d after a signal", status)
			}
		})
	}
}

func TestStayUpEnds(t *testing.T) {
	var complaints bytes.Buffer
	p := Program{Name: "shop", Build: func([]string) (topology.Topology, error) { return nil, errors.New("no table") }}
	exit := p.main(t.Context(), []string{"--stay-up", "1ms"}, io.Discard, &complaints)
	if exit != 1 || !strings.HasSuffix(complaints.String(), "shop: no table\n") {
		t.Errorf("exit status %d, and the cause should come last:\n%s", exit, &complaints)
	}
}

func awaitAnswer(t *testing.T, address string, status int, text string) {
	t.Helper()
	var body []byte
	answers := func() bool {
		r, err := http.Get("http://" + address)
		if err != nil {
			return false
		}
		defer func() { _ = r.Body.Close() }()
		body = must.Get(io.ReadAll(r.Body))
		return r.StatusCode == status && bytes.Contains(body, []byte(text))
	}
	if !suite.Eventually(10*time.Millisecond, answers) {
		t.Fatalf("%s: want %d and %q, got %.3000s", address, status, text, body)
	}
}

func TestLostFieldNamesTheFusedSink(t *testing.T) {
	type lossy struct{ Day struct{ at time.Time } }
	dir := t.TempDir()
	p := Program{Build: func([]string) (topology.Topology, error) {
		top := stream.New("shop")
		in := stream.From(top, "in", stream.Generate(3, func(i int64) int64 { return i }))
		rows := stream.Map(in.Rebalance(), "rows", func(int64) lossy { return lossy{} })
		stream.To(rows, "out", files.Write(format.JSON[lossy](), filepath.Join(dir, "rows")))
		return top, nil
	}}
	var out, complaints bytes.Buffer
	p.main(t.Context(), nil, &out, &complaints)
	if said := complaints.String(); !strings.Contains(said, `step "out"`) || !strings.Contains(said, "field Day") {
		t.Errorf("standard output:\n%s\nstandard error:\n%s", &out, &complaints)
	}
}
