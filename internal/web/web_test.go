package web_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/web"
	"github.com/askback/askback/msgid"
)

// A source answers with what it holds.
type source struct {
	list   cluster.ListReply
	topo   cluster.Description
	events cluster.ExplainReply
	hour   *cluster.History
}

func (s *source) List(context.Context) (*cluster.ListReply, error) { return &s.list, nil }

func (s *source) Describe(_ context.Context, name string) (*cluster.Description, error) {
	if name != s.topo.Record.Spec.Name {
		return nil, &cluster.RequestError{Code: cluster.CodeNotFound, Text: "there is no topology " + name}
	}
	return &s.topo, nil
}

func (s *source) Explain(context.Context, string, int) (*cluster.ExplainReply, error) {
	return &s.events, nil
}

func (s *source) History(context.Context, string) (*cluster.History, error) { return s.hour, nil }

// hostile is what a topology would have to say to run script in the browser of whoever looks at it.
const hostile = "\x1b[31m\u202e'\"></title></svg></p><img src=x onerror=window.ran=1><script>window.ran=1</script><a href=javascript:window.ran=1>{{.}}"

// fill sets all that a value holds: each text to hostile, each list to one element.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString(hostile)
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(1)
	case reflect.Float64:
		v.SetFloat(1)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(time.Now().Add(-time.Minute)))
			return
		}
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				if f := v.Field(i); f.Type() != reflect.SliceOf(v.Type()) { // that would never end
					fill(f)
				}
			}
		}
	}
}

// A topology whose every word is hostile runs no script in a browser, loads nothing, and leads nowhere else. Its words are shown.
func TestHostile(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	s := &source{}
	fill(reflect.ValueOf(s).Elem().Field(0).Addr().Elem())
	for _, v := range []any{&s.list, &s.topo, &s.events, &s.hour} {
		fill(reflect.ValueOf(v).Elem())
	}
	s.topo.Record.Spec.Operators[0].Internal, s.topo.Record.Spec.Operators[0].System = false, false // or it is folded
	task := msgid.Alias{Operator: hostile}                                                          // the operator's first
	for i := range s.topo.Workers {
		s.topo.Workers[i].Tasks = []msgid.Alias{task}
		s.topo.Workers[i].Heartbeat.Tasks[0].Alias = task
	}
	server := httptest.NewServer(web.New(s))
	defer server.Close()
	tab := browser.Open(server.URL)
	for _, page := range []string{"list", "recoveries", "state", "workers", "events", "topology", "operator"} {
		tab.Until(`document.querySelector("#live").textContent === "live"`) // the page has been updated, too
		var found struct {
			Ran, Shown, Controls           bool
			Scripts, Images, Abroad, Links int
		}
		tab.Eval(`({ran: window.ran !== undefined, shown: document.body.innerText.includes("<script>window.ran=1</script>"),
			controls: /[\u0000-\u0008\u000e-\u001f\u202e]/.test(document.body.innerText),
			scripts: document.scripts.length, images: document.images.length, links: document.links.length,
			abroad: [...document.querySelectorAll("a")].filter(a => !new URL(a.href.baseVal ?? a.href, location).href.startsWith(location.origin + "/")).length})`, &found)
		if found.Ran || !found.Shown || found.Controls || found.Scripts != 1 || found.Images != 1 || found.Abroad != 0 {
			t.Errorf("the page of the %s: %+v", page, found)
		}
		if all := tab.Complaints(); len(all) > 0 {
			t.Errorf("the page of the %s complains: %s", page, strings.Join(all, "\n"))
		}
		if next := map[string]string{
			"list": "article h2 a", "recoveries": "#tab-state", "state": "#tab-workers", "workers": "#tab-events", "events": "#tab-", "topology": ".wide a.node",
		}[page]; next != "" {
			to := ""
			tab.Eval(fmt.Sprintf(`(a => new URL(a.href.baseVal ?? a.href, location).href)(document.querySelector(%q))`, next), &to)
			if page == "list" {
				to += "?tab=recoveries"
			}
			tab.Go(to)
		}
	}
}

// big returns a topology of one operator with a number of tasks, each with counts of its own.
func big(tasks int) *source {
	s := &source{}
	r := &s.topo.Record
	r.Instance, r.Status, r.Submitted = "words-aaaaaaaa", cluster.Active, time.Now()
	r.Spec = cluster.Spec{Name: "words", Strategy: "backtrack", Operators: []cluster.Operator{{Name: "lines", Spout: true, Parallel: 1}, {Name: "count", Parallel: tasks}}}
	r.Spec.Edges = []cluster.Edge{{From: "lines", To: "count", Grouping: "by key"}}
	w := cluster.WorkerStatus{Slot: cluster.WorkerSlot{Supervisor: "a"}, State: "running", LastHeartbeat: time.Now(), Heartbeat: &cluster.Heartbeat{PID: 7}}
	for i, alias := range r.Spec.Tasks() {
		n := uint64(1_000_003 * (i + 1))
		w.Tasks = append(w.Tasks, alias)
		w.Heartbeat.Tasks = append(w.Heartbeat.Tasks, status.Task{
			Alias: alias, State: "running", Incarnation: 2, Restarts: i, Consumed: n, Emitted: n + 1, Retained: i + 2, StateKeys: i + 9,
			Marks:    status.Marks{ConsumedMarks: uint64(i + 11), EmittedMarks: uint64(i + 13), AllMarks: true},
			Lost:     status.Lost{Dead: uint64(i + 3), Dropped: uint64(i + 4), Late: uint64(i + 5), Unmatched: uint64(i + 9)},
			Counters: recovery.Counters{Missed: n + 6, Replayed: n + 7, Snapshots: uint64(i + 8)},
		})
	}
	s.topo.Workers = []cluster.WorkerStatus{w}
	s.list = cluster.ListReply{Leader: "m", Topologies: []cluster.Summary{{Name: "words", Instance: r.Instance, Status: r.Status, Tasks: tasks + 1, Healthy: tasks + 1, Workers: 1}}}
	return s
}

// Every count of a task on the page is the one in the JSON of describe.
func TestSameAsJSON(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	s := big(5)
	server := httptest.NewServer(web.New(s))
	defer server.Close()
	want := map[string]map[string]any{}
	for _, task := range view.OfDescription(&s.topo).Tasks {
		text, err := json.Marshal(task)
		if err != nil {
			t.Fatal(err)
		}
		fields := map[string]any{}
		d := json.NewDecoder(strings.NewReader(string(text)))
		d.UseNumber()
		if err := d.Decode(&fields); err != nil {
			t.Fatal(err)
		}
		want[task.Task.String()] = fields
	}
	got := browser.Open(server.URL + "/topology/words/count").Figures()
	if len(got) != 5 {
		t.Fatalf("%d tasks are shown, want 5", len(got))
	}
	for task, fields := range got {
		if len(fields) < 10 {
			t.Errorf("%s has only %v", task, fields)
		}
		for name, shown := range fields {
			value := fmt.Sprint(want[task][name])
			if all, marks, less := strings.Cut(name, "-"); less {
				a, _ := want[task][all].(json.Number).Int64()
				b, _ := want[task][marks].(json.Number).Int64()
				value = fmt.Sprint(a - b)
			}
			if shown != value {
				t.Errorf("%s, %s: the page shows %s, the JSON has %s", task, name, shown, value)
			}
		}
	}
}

// The first view of a topology with a thousand tasks weighs at most 150 kB, with style and script.
func TestWeight(t *testing.T) {
	server := httptest.NewServer(web.New(big(1000)))
	defer server.Close()
	for _, page := range []string{"/", "/topology/words", "/topology/words?tab=state", "/topology/words/count"} {
		weight := 0
		for _, path := range []string{page, "/style.css", "/page.js", "/icon.svg"} {
			r, err := http.Get(server.URL + path)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(r.Body)
			_ = r.Body.Close()
			if err != nil || r.StatusCode != http.StatusOK {
				t.Fatalf("%s: status %d, %v", path, r.StatusCode, err)
			}
			weight += len(body)
		}
		t.Logf("%s: %d kB", page, weight/1000)
		if weight > 150_000 {
			t.Errorf("%s weighs %d bytes", page, weight)
		}
	}
}

// A worker whose program was built with another Askback than nimbus is seen.
func TestOtherBuild(t *testing.T) {
	s := big(1)
	s.topo.Build = build.Build{Version: "v1.2.0", Commit: "bbbbbbbbbbbb"}
	for version, want := range map[string]bool{"v1.1.0": true, "v1.2.0": false} {
		s.topo.Workers[0].Heartbeat.Build = build.Build{Version: version}
		server := httptest.NewServer(web.New(s))
		r, err := http.Get(server.URL + "/topology/words?tab=workers")
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(r.Body)
		_ = r.Body.Close()
		server.Close()
		if strings.Contains(string(body), "Built with Askback v1.1.0, and nimbus with v1.2.0, commit bbbbbbbbbbbb.") != want {
			t.Errorf("%s: status %d\n%s", version, r.StatusCode, body)
		}
	}
}

// A page from elsewhere whose name resolves to loopback is refused, and so is a request that came to another address.
func TestOnlyFromHere(t *testing.T) {
	h := web.New(big(1))
	for _, c := range []struct {
		at, host string
		status   int
	}{
		{"127.0.0.1", "localhost:8080", 200}, {"127.0.0.1", "127.0.0.1:8080", 200}, {"::1", "[::1]:8080", 200}, {"::1", "[::1]", 200}, {"127.0.0.1", "LOCALHOST", 200},
		{"127.0.0.1", "evil.example:8080", 403}, {"127.0.0.1", "localhost.evil.example", 403}, {"127.0.0.1", "", 403}, {"10.0.0.7", "localhost:8080", 403}, {"10.0.0.7", "10.0.0.7", 403},
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Host = c.host
		r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(c.at)}))
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != c.status || w.Header().Get("Content-Security-Policy") == "" {
			t.Errorf("to %s as %q: status %d, want %d", c.at, c.host, w.Code, c.status)
		}
	}
}

// What is not there is named, and an empty cluster says what to do next.
func TestNothingThere(t *testing.T) {
	server := httptest.NewServer(web.New(&source{list: cluster.ListReply{Leader: "m"}}))
	defer server.Close()
	for path, want := range map[string]struct {
		status int
		text   string
	}{
		"/": {200, "askback submit ./words"}, "/topology/nil": {404, "there is no topology nil"}, "/nowhere": {404, "<title>Not found"}, "/other": {404, "there is no such page"},
	} {
		r, err := http.Get(server.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(r.Body)
		_ = r.Body.Close()
		if r.StatusCode != want.status || !strings.Contains(string(body), want.text) {
			t.Errorf("%s: status %d\n%s", path, r.StatusCode, body)
		}
	}
}
