package httpsink_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/askback/askback/connect/httpsink"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
)

// mock serves one request at a time, and unpacks its body.
func mock(t *testing.T, handle func(w http.ResponseWriter, r *http.Request, body []byte)) (url string, stop func()) {
	var mu sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		handle(w, r, must.Get(io.ReadAll(must.Get(gzip.NewReader(r.Body)))))
	}))
	t.Cleanup(server.Close)
	return server.URL, server.Close
}

// The table is replicated, and has the constraint N != 2. Each row is a batch.
func TestClickHouseStoresEqualBatches(t *testing.T) {
	t.Parallel()
	for _, knowsSetting := range []bool{false, true} {
		seen, rows := map[string]bool{}, 0
		url, stop := mock(t, func(w http.ResponseWriter, r *http.Request, body []byte) {
			q := r.URL.Query()
			keepsAll := q.Get("deduplicate_insert") == "disable" || !knowsSetting && q.Get("insert_deduplicate") == "0"
			switch {
			case !knowsSetting && q.Has("deduplicate_insert"):
				http.Error(w, "Code: 115. DB::Exception: Unknown setting 'deduplicate_insert'", http.StatusNotFound)
			case bytes.Contains(body, []byte(`"N":2`)):
				http.Error(w, "Code: 469. DB::Exception: Constraint is violated", http.StatusInternalServerError)
			case keepsAll || !seen[string(body)]:
				seen[string(body)] = true
				rows++
			}
		})
		c := httpsink.ClickHouse(url, "orders")
		c.MaxValues, c.Interval = 1, 0
		j := declare(t, []event{{N: 1}, {N: 2}, {N: 1}, {N: 1}}, jsonSink(c)).withDeadLetters().start()
		j.finish()
		if stop(); rows != 3 || len(j.letters()) != 1 {
			t.Errorf("knows the setting: %t; %d rows, dead letters %v", knowsSetting, rows, j.letters())
		}
	}
}

// The mock has a full queue for one document at first, and no mapping for another. It loses its first answer.
func TestElasticsearch(t *testing.T) {
	t.Parallel()
	documents, busy, mute := map[string]string{}, true, true
	url, stop := mock(t, func(w http.ResponseWriter, r *http.Request, body []byte) {
		lines := strings.Split(strings.TrimSuffix(string(body), "\n"), "\n")
		if r.URL.Path != "/orders/_bulk" || r.Header.Get("Content-Type") != "application/x-ndjson" {
			t.Errorf("%v with %v", r.URL, r.Header)
		}
		var items []string
		for pair := range slices.Chunk(lines, 2) {
			var action map[string]map[string]string
			must.Do(t, json.Unmarshal([]byte(pair[0]), &action))
			switch id := action["create"]["_id"]; {
			case pair[1] == `{"N":2}`:
				items = append(items, `{"create":{"status":400,"error":{"type":"document_parsing_exception"}}}`)
			case busy && !mute && pair[1] == `{"N":3}`:
				busy = false
				items = append(items, `{"create":{"status":429,"error":{"type":"es_rejected_execution_exception"}}}`)
			case documents[id] != "":
				items = append(items, `{"create":{"status":409,"error":{"type":"version_conflict_engine_exception"}}}`)
			default:
				documents[id] = pair[1]
				items = append(items, `{"create":{"status":201}}`)
			}
		}
		if mute {
			mute = false
			panic(http.ErrAbortHandler)
		}
		fmt.Fprintf(w, `{"items":[%s]}`, strings.Join(items, ","))
	})
	in := []event{{N: 1}, {N: 2}, {N: 3}, {N: 1}}
	j := declare(t, in, jsonSink(httpsink.Elasticsearch(url, "orders"))).withDeadLetters().start()
	j.finish()
	if stop(); len(documents) != 3 || len(j.dead) != 1 || !strings.Contains(j.dead[0].Reason, "document_parsing") {
		t.Errorf("documents %q, dead letters %v", documents, j.dead)
	}
}

// The index is closed at first. Then a failure store takes one document, which only a field of the answer tells.
func TestElasticsearchStatusMisleads(t *testing.T) {
	t.Parallel()
	stored, closed := 0, true
	url, stop := mock(t, func(w http.ResponseWriter, r *http.Request, body []byte) {
		item := `"status":201`
		switch {
		case closed:
			closed, item = false, `"status":400,"error":{"type":"index_closed_exception","reason":"closed"}`
		case !bytes.Contains(body, []byte(`{"N":2}`)):
			stored++
		case strings.Contains(r.URL.Query().Get("filter_path"), "items.*.failure_store"):
			item += `,"failure_store":"used"`
		}
		fmt.Fprintf(w, `{"items":[{"create":{%s}}]}`, item)
	})
	c := httpsink.Elasticsearch(url, "logs")
	c.MaxValues = 1
	j := declare(t, []event{{N: 1}, {N: 2}, {N: 3}}, jsonSink(c)).withDeadLetters().start()
	j.finish()
	if stop(); stored != 2 || len(j.dead) != 1 || !strings.Contains(j.dead[0].Reason, "failure store") {
		t.Errorf("%d documents, dead letters %v", stored, j.dead)
	}
}

// The mock keeps the fresh entries of a request, also if it refuses an old one.
func TestLoki(t *testing.T) {
	t.Parallel()
	kept := map[string]bool{}
	url, stop := mock(t, func(w http.ResponseWriter, r *http.Request, body []byte) {
		var push struct{ Streams []httpsink.LokiEntry }
		must.Do(t, json.Unmarshal(body, &push))
		status := http.StatusNoContent
		for _, s := range push.Streams {
			if s.Values[0][0] == "2" {
				status = http.StatusBadRequest
			} else {
				kept[r.URL.Path+" "+s.Stream["app"]+" "+s.Values[0][1]] = true
			}
		}
		w.WriteHeader(status)
	})
	entries := format.Func(nil, func(dst []byte, e event) ([]byte, error) {
		entry := httpsink.LokiEntry{Stream: map[string]string{"app": "shop"}}
		entry.Values = [][2]string{{fmt.Sprint(e.N), e.Key}}
		return append(dst, must.Get(json.Marshal(entry))...), nil
	})
	j := declare(t, events(3, 3), httpsink.Sink(httpsink.Loki(url), entries)).withDeadLetters().start()
	j.finish()
	if stop(); len(kept) != 2 || !kept["/loki/api/v1/push shop c"] || len(j.letters()) != 1 {
		t.Errorf("entries %v, dead letters %v", kept, j.dead)
	}
}
