package journal_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	storage "github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

const gz = "Content-Encoding: gzip"

func TestWebhookBodies(t *testing.T) {
	t.Parallel()
	h := startHook(t, events().Journal(journal.Options{MaxBody: 1000}))
	h.post(200, `{"lines":1,"seq":1}`, "{\n  \"N\": 1\n}\n")
	h.post(200, `"lines":3`, `[{"N":2}, {"N":"two"}, {"N":3}]`)
	h.post(200, `"lines":2`, gzipped("{\"N\":4}\r\n{\"N\":5}"), gz)
	h.post(200, `"lines":0`, "[]")
	h.post(200, `"seq":4}`, `{"N":6}`, "X-GitHub-Delivery: a")
	h.post(200, `"duplicate":true`, gzipped(`{ "N": 6 }`), "X-GitHub-Delivery: a", gz)
	h.post(200, `"seq":5}`, `{"N":7}`, "X-GitHub-Delivery: a")
	h.post(200, `"seq":6}`, `{"N":7}`)
	h.post(400, "line 2 is not JSON", "{\"N\":8}\nnine")
	h.post(400, "application/json", "payload=%7B%7D")
	h.post(400, "Content-Encoding: gzip", gzipped("{}"))
	h.post(400, "cannot be decompressed", gzipped(`{"N":8}`)[:20], gz)
	h.post(403, "web pages", "{}", "Origin: null")
	h.post(413, "more than 1000 bytes", "{}"+strings.Repeat(" ", 999))
	h.post(413, "decompressed", gzipped("{}"+strings.Repeat(" ", 999)), gz)
	h.post(415, "gzip", "{}", "Content-Encoding: br")
	h.finish("{1 }", "{2 }", `dead request 2, value 2: {"N":"two"}`, "{3 }", "{4 }", "{5 }", "{6 }", "{7 }", "{7 }")
}

func TestWebhookNeedsAKeptStore(t *testing.T) {
	t.Parallel()
	nc, _ := fixture(t)
	server := must.Get(embed.Start(embed.Options{Listen: "127.0.0.1:0"}))
	t.Cleanup(func() { _ = server.Stop() })
	for name, c := range map[string]struct {
		source *journal.WebhookSource[event]
		option askback.Option
	}{
		"no directory":          {events(), nil},
		"a journal, and no log": {events().Conn(nc), nil},
		"a server that forgets": {events(), askback.WithServer(server.URL())},
	} {
		_, err := askback.Run(t.Context(), hookTopology(c.source, new(hook)), c.option)
		if !strings.Contains(fmt.Sprint(err), "give --dir") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPresetsKeepKeysForThreeDays(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t)
	for name, c := range map[string]struct {
		source *journal.WebhookSource[event]
		given  journal.Options
		want   time.Duration
	}{
		"plain":  {events(), journal.Options{}, 10 * time.Minute},
		"github": {events().GitHub([]byte("s")), journal.Options{}, 72 * time.Hour},
		"stripe": {events().Stripe([]byte("s")), journal.Options{}, 72 * time.Hour},
		"given":  {events().Stripe([]byte("s")), journal.Options{Window: time.Hour}, time.Hour},
		"aging":  {events().Stripe([]byte("s")), journal.Options{MaxAge: 2 * time.Hour}, 2 * time.Hour},
	} {
		c.given.Stream, c.given.MaxBytes = name, 1<<20
		h := startHook(t, c.source.Conn(nc).Journal(c.given))
		h.url()
		if got := must.Get(js.Stream(t.Context(), name)).CachedInfo().Config.Duplicates; got != c.want {
			t.Errorf("%s keeps keys for %v, want %v", name, got, c.want)
		}
		h.stop()
	}
}

func TestJournalKeepsUnreadRequests(t *testing.T) {
	nc, js := fixture(t)
	const week = 7 * 24 * time.Hour
	config := func() natsjs.StreamConfig { return must.Get(js.Stream(t.Context(), "lines")).CachedInfo().Config }
	open(t, nc, journal.Options{})
	if age := config().MaxAge; age != 0 {
		t.Errorf("requests expire after %v", age)
	}
	for _, c := range []struct {
		stamp            string
		had, given, want time.Duration
	}{{"8", week, 0, 0}, {"8", week, week, week}, {"8", time.Hour, 0, time.Hour}, {"9", week, 0, week}} {
		old := config()
		old.MaxAge, old.Metadata[storage.Key] = c.had, c.stamp
		must.Get(js.UpdateStream(t.Context(), old))
		open(t, nc, journal.Options{MaxAge: c.given})
		if got := config().MaxAge; got != c.want {
			t.Errorf("%+v: requests expire after %v", c, got)
		}
	}
}

func TestWebhookOfSlices(t *testing.T) {
	t.Parallel()
	h := startHook(t, journal.Webhook("127.0.0.1:0", format.JSON[[]int]()))
	h.post(200, `"lines":1`, "[1,2]")
	h.finish("[1 2]")
}

func TestHandlerBodies(t *testing.T) {
	nc, js := fixture(t)
	url := serve(t, open(t, nc, journal.Options{}), journal.ServerOptions{})
	post(t, url, "{\n \"a\": 1\n}\n")
	post(t, url, gzipped("[1, 2]\n3"), gz)
	if got, want := contents(t, js, "lines"), []stored{{"journal.lines.http", `{"a":1}`}, {"journal.lines.http", "[1, 2]\n3"}}; !slices.Equal(got, want) {
		t.Errorf("stored %q, want %q", got, want)
	}
}

func TestWebhookGitHub(t *testing.T) {
	t.Parallel()
	h := startHook(t, events().GitHub([]byte("It's a Secret to Everybody")).Enrich(func(e *event, d journal.Delivery) {
		e.Kind = fmt.Sprint(d.Path, " ", d.Header, " ", d.Time.IsZero())
	}, "x-github-event", "Absent"))
	// The example of GitHub's manual has the right signature, and is no JSON.
	const example = "X-Hub-Signature-256: sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
	h.post(400, "not JSON", "Hello, World!", example)
	h.post(401, "X-Hub-Signature-256", `{"N":1}`, example)
	h.post(401, "X-Hub-Signature-256", `{"N":1}`)
	body := "{ \"N\": 2 }\n"
	h.post(200, "", body, "X-Hub-Signature-256: sha256="+sign("It's a Secret to Everybody", body), "X-GitHub-Event: a&b=ü", "Cookie: c")
	h.finish("{2 /a/b map[X-Github-Event:[a&b=ü]] false}")
}

func sign(secret, text string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(text))
	return fmt.Sprintf("%x", mac.Sum(nil))
}

func TestWebhookStripe(t *testing.T) {
	t.Parallel()
	h := startHook(t, events().Stripe([]byte("whsec_a")))
	send := func(status int, text, body, secret string, age time.Duration) {
		t.Helper()
		at := time.Now().Add(-age).Unix()
		h.post(status, text, body, fmt.Sprintf("Stripe-Signature: t=%d,v1=00,v1=%s,v0=00", at, sign(secret, fmt.Sprintf("%d.%s", at, body))))
	}
	send(200, `"seq":1}`, `{"id":"evt_1","N":1,"pending_webhooks":2}`, "whsec_a", 0)
	send(200, "duplicate", `{"id":"evt_1","N":1,"pending_webhooks":1}`, "whsec_a", time.Minute)
	send(401, "missing or wrong", `{"id":"evt_2","N":2}`, "whsec_b", 0)
	send(401, "clock", `{"id":"evt_2","N":2}`, "whsec_a", time.Hour)
	h.finish("{1 }")
}

func TestWebhookTLS(t *testing.T) {
	t.Parallel()
	lender := httptest.NewTLSServer(nil) // of a certificate, and a client that trusts it
	defer lender.Close()
	const token = "0123456789abcdef"
	h := startHook(t, events().TLS(&tls.Config{Certificates: lender.TLS.Certificates}).Token(token).Authenticate(func(_ *http.Request, body []byte) error {
		_ = body[5]
		return nil
	}))
	for _, c := range []struct {
		token, body string
		status      int
	}{{"", `{"N":1}`, 401}, {token, "{}", 500}, {token, `{"N":2}`, 200}} {
		r := must.Get(http.NewRequest("POST", strings.Replace(h.url(), "http", "https", 1), strings.NewReader(c.body)))
		r.Header.Set("Authorization", "Bearer "+c.token)
		answer := must.Get(lender.Client().Do(r))
		if _ = answer.Body.Close(); answer.StatusCode != c.status {
			t.Errorf("%v: %s", c, answer.Status)
		}
	}
	lender.Client().CloseIdleConnections()
	h.finish("{2 }")
}

// Nothing listens here: these are refused when the topology is built.
func TestWebhookRefused(t *testing.T) {
	at := func(addr string) *journal.WebhookSource[event] { return journal.Webhook(addr, format.JSON[event]()) }
	certified := &tls.Config{Certificates: make([]tls.Certificate, 1)}
	for _, c := range []struct {
		source *journal.WebhookSource[event]
		under  bolt.Strategy
		want   string
	}{
		{source: at(":8080"), want: "call TLS and"},
		{source: at("0.0.0.0:8080").GitHub([]byte("s")), want: "call TLS and"},
		{source: at("[::]:8080").TLS(certified), want: "call TLS and"},
		{source: at("8080"), want: "such as 127.0.0.1:8080"},
		{source: events().TLS(&tls.Config{}), want: "no certificate"},
		{source: events().Token(""), want: "fewer than 16"},
		{source: events().GitHub(nil), want: "secret of GitHub is empty"},
		{source: events().GitHub([]byte("s")).Stripe([]byte("s")), want: "more than one"},
		{source: events().Journal(journal.Options{Stream: "a.b"}), want: `stream "a.b"`},
		{source: journal.Webhook[event]("127.0.0.1:0", nil), want: "format is nil"},
		{events(), bolt.Strategy{Name: "none"}, "another strategy"},
		{events(), bolt.Strategy{InCluster: true}, ""},
		{events().Journal(journal.Options{Domain: "hub"}), bolt.Strategy{InCluster: true}, "give a Conn"},
		{at(":443").TLS(certified).GitHub([]byte("s")).Conn(new(nats.Conn)), bolt.Strategy{InCluster: true}, ""},
	} {
		if err := c.source.Verify(c.under); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}

// While tasks are killed the port stays open, so a sender that never retries loses nothing.
func TestWebhookUnderKills(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	dir := t.TempDir()
	h := startHook(t, events(), askback.WithDir(dir))
	var want []string
	for request := range 60 {
		var body strings.Builder
		for range 1 + chance.IntN(3)*chance.IntN(1000) { // some take several batches
			fmt.Fprintf(&body, "{\"N\":%d}\n", len(want))
			want = append(want, fmt.Sprintf("{%d }", len(want)))
		}
		if h.post(200, "", body.String()); request%10 == 5 {
			h.until("it has caught up", func() bool { return len(h.values) > len(want)-2000 })
			h.kill()
		}
	}
	h.finish(want...)

	// A replay reads the journal, and leaves the port alone.
	replay := &hook{}
	r, err := askback.Replay(t.Context(), hookTopology(events(), replay), "in.0", askback.WithDir(dir))
	if err != nil || r.To < uint64(len(want)) {
		t.Errorf("replayed %+v: %v", r, err)
	}
}

// A full journal answers 503. It has room again when what was read has left the window.
func TestWebhookFull(t *testing.T) {
	t.Parallel()
	server := must.Get(embed.Start(embed.Options{Listen: "127.0.0.1:0", SyncAlways: true}))
	t.Cleanup(func() { _ = server.Stop() })
	const window = 2 * time.Second
	h := startHook(t, events().Journal(journal.Options{MaxBytes: 4000, Window: window}), askback.WithServer(server.URL()), askback.WithDurability(askback.Power))
	url, began := h.url(), time.Now()
	var want []string
	send := func() *http.Response {
		kind := strings.Repeat("x", 900)
		// The key of a request that was refused must not make its repetition a duplicate.
		answer, _ := post(t, url, fmt.Sprintf(`{"N":%d,"Kind":%q}`, len(want), kind), fmt.Sprint("Idempotency-Key: ", len(want)))
		if answer.StatusCode == 200 {
			want = append(want, fmt.Sprint(event{len(want), kind}))
		}
		return answer
	}
	answer := send()
	for answer.StatusCode == 200 {
		answer = send()
	}
	if answer.StatusCode != 503 || answer.Header.Get("Retry-After") == "" {
		t.Errorf("%s, %v", answer.Status, answer.Header)
	}
	for end := time.Now().Add(time.Minute); send().StatusCode != 200; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the journal stays full")
		}
	}
	if time.Since(began) < window {
		t.Error("requests were removed within the window")
	}
	h.kill()
	h.finish(want...)
}

// A journal that loses what was read fails the run, also if no request follows.
func TestWebhookLosesItsJournal(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t)
	h := startHook(t, events().Conn(nc).Journal(journal.Options{Stream: "lines"}))
	h.post(200, "", "{}")
	h.until("it is read", func() bool { return len(h.values) == 1 })
	config := must.Get(js.Stream(t.Context(), "lines")).CachedInfo().Config
	if config.MaxAge != 0 {
		t.Errorf("requests expire after %v", config.MaxAge)
	}
	must.Do(t, js.DeleteStream(t.Context(), "lines"))
	must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "lines", Subjects: config.Subjects}))
	if <-h.ended; !strings.Contains(fmt.Sprint(h.err), "restore the stream") {
		t.Error(h.err)
	}
}

// Outside of a local run, as in a worker, the port belongs to the incarnation. A successor waits for it.
func TestWebhookAwaitsItsPort(t *testing.T) {
	t.Parallel()
	nc, _ := fixture(t)
	taken := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	defer func() { _ = taken.Close() }()
	source := journal.Webhook(taken.Addr().String(), format.JSON[event]()).Conn(nc)
	var got []event
	begin := func() stream.Reader[event] {
		r := source.New()
		must.Do(t, r.(spout.Opener).Open(bolttest.NewContext("in", 0, 1)))
		t.Cleanup(func() { _ = r.(io.Closer).Close() })
		return r
	}
	poll := func(r stream.Reader[event], enough func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
			if err := r.Next(t.Context(), func(e event) { got = append(got, e) }); err != nil && !errors.Is(err, spout.ErrIdle) || time.Now().After(end) {
				t.Fatal(got, err)
			}
			if enough() {
				return
			}
		}
	}
	sent := func(n int) func() bool {
		return func() bool { return push(taken.Addr().String(), fmt.Appendf(nil, `{"N":%d}`, n), fmt.Sprint(n)) }
	}
	once := func() bool { return true }

	first, second := begin(), begin()
	poll(first, once)
	must.Do(t, taken.Close())
	poll(first, sent(1))
	poll(first, func() bool { return len(got) == 1 })
	must.Do(t, second.Seek(first.Position(nil)))
	poll(second, sent(2)) // to the first, which has the port
	must.Do(t, first.(io.Closer).Close())
	poll(second, sent(3))
	poll(second, func() bool { return len(got) == 3 })
	if want := []event{{N: 1}, {N: 2}, {N: 3}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// serveWebhook runs a topology that writes the numbers of events to files.
func serveWebhook(dir, addr string) error {
	top := stream.New("hooks")
	numbers := stream.Map(stream.From(top, "in", journal.Webhook(addr, format.JSON[event]())), "number", func(e event) int { return e.N })
	stream.To(numbers, "out", files.Sink[int](filepath.Join(dir, "out"), files.JSON()))
	go func() {
		_, err := askback.Run(context.Background(), top, askback.WithDir(filepath.Join(dir, "store")), askback.WithSnapshotEvery(100*time.Millisecond))
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}()
	return nil
}

// The process has the topology and the NATS server. Senders with a key retry, and the others do not.
func TestWebhookKilled(t *testing.T) {
	suite.System(t)
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	dir, addr := t.TempDir(), freeAddr(t)
	start := func() *process { return spawn(t, "webhook", "JOURNAL_TEST_DIR="+dir, "JOURNAL_TEST_ADDR="+addr) }
	var (
		senders     sync.WaitGroup
		stop        atomic.Bool
		last, acked atomic.Int64
		sure        sync.Map
	)
	send := func(retries bool) int64 {
		n, ok := last.Add(2), false
		body := fmt.Appendf(nil, `[{"N":%d},{"N":%d}]`, n, n+1)
		if retries {
			ok = untilAccepted(func() bool { return push(addr, body, fmt.Sprint(n)) })
		} else if ok = push(addr, body, ""); !ok {
			time.Sleep(10 * time.Millisecond)
		}
		if ok {
			sure.Store(n, true)
			acked.Add(1)
		}
		return n
	}
	p := start()
	for i := range 4 {
		senders.Go(func() {
			for !stop.Load() {
				send(i%2 == 0)
			}
		})
	}
	defer func() { stop.Store(true); senders.Wait(); http.DefaultClient.CloseIdleConnections() }()
	await := func(what string, holds func() bool) {
		t.Helper()
		for end := time.Now().Add(2 * time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("waited in vain for", what)
			}
		}
	}
	for range nightly.Pick(5, 100) {
		enough := acked.Load() + 1 + chance.Int64N(1000)
		await("acknowledgements", func() bool { return acked.Load() >= enough })
		p.kill()
		p = start()
	}
	stop.Store(true)
	senders.Wait()
	final := fmt.Sprint(send(true) + 1)
	count := map[string]int{}
	await("the last value", func() bool {
		clear(count)
		for _, part := range must.Get(filepath.Glob(filepath.Join(dir, "out.????????"))) {
			for _, n := range strings.Fields(string(must.Get(os.ReadFile(part)))) {
				count[n]++
			}
		}
		return count[final] > 0
	})
	for n := int64(2); n <= last.Load(); n += 2 {
		_, acknowledged := sure.Load(n)
		if a, b := count[fmt.Sprint(n)], count[fmt.Sprint(n+1)]; a != b || a > 1 || acknowledged && a == 0 {
			t.Fatalf("the values of request %d are there %d and %d times; acknowledged: %v", n, a, b, acknowledged)
		}
	}
	t.Log(acked.Load(), "requests were acknowledged")
}
