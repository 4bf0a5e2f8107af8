package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

func freeAddress() string {
	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	defer func() { _ = l.Close() }()
	return l.Addr().String()
}

type opener struct{ opens func() }

func (o *opener) Open(*stream.Context) error {
	o.opens()
	return nil
}

// The probes answer before the topology is built. Probation and an outage show only in readiness, and no answer quotes an error.
func TestProbes(t *testing.T) {
	const private = "card 4711"
	probes, page := freeAddress(), freeAddress()
	get := func(address, path string) (int, string) {
		request := must.Get(http.NewRequest("GET", "http://"+address+path, nil))
		if address == probes {
			request.Host = "shop-0.shop" // as Prometheus names a pod
		}
		r, err := http.DefaultClient.Do(request)
		if err != nil {
			return 0, err.Error()
		}
		defer func() { _ = r.Body.Close() }()
		body, _ := io.ReadAll(r.Body)
		return r.StatusCode, string(body)
	}
	await := func(address, path string, want int, text string) {
		t.Helper()
		var status int
		var body string
		if !suite.Eventually(10*time.Millisecond, func() bool {
			status, body = get(address, path)
			return status == want && strings.Contains(body, text)
		}) {
			t.Fatalf("%s: %d %s; want %d and %q", path, status, body, want, text)
		}
	}

	var down atomic.Bool
	build := make(chan struct{})
	var onProbation atomic.Int64 // the status of /readyz
	opens := func() {
		if _, metrics := get(probes, "/metrics"); strings.Contains(metrics, "askback_task_") { // else it is opened for the plan
			status, _ := get(probes, "/readyz")
			onProbation.CompareAndSwap(0, int64(status))
		}
	}
	p := Program{Build: func([]string) (topology.Topology, error) {
		select {
		case <-build:
		case <-t.Context().Done():
		}
		top := stream.New("unique")
		in := stream.From(top, "in", stream.Generate(0, func(i int64) int64 { return i }).Rate(200))
		stream.TryMap(in, "call", func(_ context.Context, n int64) (int64, error) {
			if down.Load() {
				return 0, bolt.Outage(errors.New(private))
			}
			return n, nil
		}).Isolate()
		stream.Process("new", func() *opener { return &opener{opens} }, stream.On(in, func(*opener, *stream.Context, int64, func(int64)) error { return nil }))
		return top, nil
	}}
	key := uiKey(t)
	ctx, interrupt := context.WithCancel(t.Context())
	var out bytes.Buffer
	var exit int
	ended, dir := make(chan struct{}), t.TempDir()
	unique(t, "count", "--dir", dir, "--drain-timeout", "0") // an earlier program
	go func() {
		defer close(ended)
		exit = p.main(ctx, []string{"--dir", dir, "--probes", probes, "--http", page, "--exit-zero-on-drain", "--drop-state", "count", "--drain-timeout", "0"}, &out, &out)
	}()
	t.Cleanup(func() { down.Store(false); <-ended })
	defer interrupt()

	await(probes, "/livez", 200, "ok")
	await(probes, "/readyz", 503, `{"ready":false}`)
	await(probes, "/metrics", 200, "askback_ready 0")
	close(build)
	await(probes, "/readyz", 200, `{"ready":true}`)
	if status := onProbation.Load(); status != 503 {
		t.Errorf("/readyz on probation: %d", status)
	}

	down.Store(true)
	await(page, "/readyz", 503, "task call.0 waits for the outside: "+withhold.Note)
	await(page, key+"/topology/unique", 200, private) // the page shows state too
	await(probes, "/readyz", 503, `{"ready":false}`)
	await(probes, "/metrics", 200, `kind="outage"`)
	for path, want := range map[string]int{"/livez": 200, "/metrics?channels": 200, "/": 404, "/debug/pprof/heap": 404} {
		if status, body := get(probes, path); status != want || strings.Contains(body, private) {
			t.Errorf("%s: %d %s; want %d", path, status, body, want)
		}
	}
	down.Store(false)
	await(probes, "/readyz", 200, "true")

	interrupt()
	if <-ended; exit != 0 || !strings.Contains(out.String(), "drained") {
		t.Errorf("exit status %d:\n%s", exit, &out)
	}
}

func TestServiceFlagsAreChecked(t *testing.T) {
	for line, text := range map[string]string{"--probes 9090": ":9090", "--keep-program": "--dir"} {
		if exit, printed := unique(t, "count", strings.Fields(line)...); exit != exitUsage || !strings.Contains(printed, text) {
			t.Errorf("%s: exit status %d: %s", line, exit, printed)
		}
	}
}
