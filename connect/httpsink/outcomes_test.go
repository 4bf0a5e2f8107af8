package httpsink_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/httpsink"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// pairs is a Config.Body with a line for the key before each record.
func pairs(dst []byte, values []httpsink.Value) []byte {
	for _, v := range values {
		dst = fmt.Appendf(dst, "{\"id\":%q}\n%s\n", v.ID, v.Record)
	}
	return dst
}

// keyedLines is a Config.Body that a receiver reads.
func keyedLines(dst []byte, values []httpsink.Value) []byte {
	for _, v := range values {
		members := bytes.Trim(v.Record, "{}")
		dst = fmt.Appendf(dst, "{%s%.*s\"id\":%q}\n", members, len(members), ",", v.ID)
	}
	return dst
}

func readOutcomes(_ int, body []byte, _ int) (each []httpsink.Outcome) {
	if json.Unmarshal(body, &each) != nil {
		return nil
	}
	return each
}

// judging starts a server that gives each event a status of its own, and stores those with 201 in s.
func judging(s *receiver, status func(event) int) httpsink.Config {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := gzip.NewReader(r.Body)
		if err != nil || r.Header.Get("Content-Encoding") != "gzip" {
			panic(http.ErrAbortHandler)
		}
		var each []httpsink.Outcome
		for lines := json.NewDecoder(body); lines.More(); {
			var e keyedEvent
			for range 2 { // its key, then its record
				if lines.Decode(&e) != nil { // the sender was killed
					panic(http.ErrAbortHandler)
				}
			}
			o := httpsink.Outcome{Status: status(e.event), Reason: fmt.Sprint("event ", e.N, " of hush-hush")}
			if o.Status == http.StatusCreated {
				s.store([]keyedEvent{e})
			}
			each = append(each, o)
		}
		_ = json.NewEncoder(w).Encode(each)
	}))
	s.t.Cleanup(server.Close)
	url := server.URL + "/hush-hush"
	return httpsink.Config{URL: url, Body: pairs, Outcomes: readOutcomes, Gzip: true, MaxValues: 50}
}

func jsonSink(c httpsink.Config) *httpsink.Sender[event] {
	return httpsink.Sink(c, format.JSON[event]())
}

// The server is too busy for a tenth of the values, at random, and takes those behind them.
func TestOutcomesKeepEachKeysOrderUnderKills(t *testing.T) {
	t.Parallel()
	in, bad := events(1500, 26), func(e event) bool { return e.N%50 < 2 }
	good, rejected := split(in, bad)
	for _, retries := range []int{0, 1} {
		t.Run(fmt.Sprint("retries ", retries), func(t *testing.T) {
			t.Parallel()
			seed := rand.Uint64()
			t.Log("seed", seed)
			var mu sync.Mutex
			s, chance := receive(t, nil), rand.New(rand.NewPCG(seed, 0))
			c := judging(s, func(e event) int {
				mu.Lock()
				defer mu.Unlock()
				switch {
				case chance.IntN(10) == 0:
					return http.StatusTooManyRequests
				case bad(e):
					return http.StatusBadRequest
				}
				return http.StatusCreated
			})
			c.InFlight = 2
			j := &job{Topology: stream.New("test"), t: t} // each key is of one source task
			source := stream.From(j.Topology, "in", stream.Slice(in...)).Parallel(2)
			j.step = stream.To(source, "out", jsonSink(c).Key(keyOf)).Parallel(2)
			if retries > 0 {
				j.step.Retry(retries, 0)
			}
			j.withDeadLetters().start(faults.Kill(6, seed), askback.WithFrameSize(200), j.noteWarnings()).finish()
			if s.has(good); !slices.Equal(j.letters(), rejected) {
				t.Fatalf("dead letters: %v", j.letters())
			}
			d := j.dead[0]
			if !strings.Contains(d.Reason, fmt.Sprintf(`400 Bad Request for a value: "event %d of …"`, d.Value.N)) {
				t.Error(d.Reason)
			}
			if all := j.warned("twice"); len(all) > 0 {
				t.Errorf("kills have led to the warnings %q", all)
			}
		})
	}
}

// The inputs take turns, so values that are staged for one wait while a round begins with another.
func TestEachValueIsSentOnceFromSeveralInputs(t *testing.T) {
	t.Parallel()
	in, bad := events(6000, 24), func(e event) bool { return e.N%97 == 0 }
	good, rejected := split(in, bad)
	for _, inFlight := range []int{1, 3} {
		s := receive(t, refusing(400, bad))
		c := httpsink.Config{Batch: httpsink.Lines, AtLeastOnce: true, MaxValues: 100, InFlight: inFlight}
		j := &job{Topology: stream.New("test"), t: t} // each key is of one source task
		j.step = stream.To(stream.From(j.Topology, "in", stream.Slice(in...)).Parallel(3), "out", s.sink(c).Key(keyOf))
		j.step.Parallel(1)
		j.withDeadLetters().start(askback.WithFrameSize(500)).finish()
		if s.has(good); !slices.Equal(j.letters(), rejected) {
			t.Errorf("dead letters: %v", j.letters())
		}
	}
}

// Only what the server has not taken is sent again, and a rejected value does not stop earlier ones.
func TestOutcomesWithoutPolicy(t *testing.T) {
	t.Parallel()
	var tries atomic.Int32
	s, in := receive(t, nil), events(20, 1)
	c := judging(s, func(e event) int {
		switch {
		case e.N == 3 && tries.Add(1) < 4:
			return 0
		case e.N == 20:
			return http.StatusUnprocessableEntity
		}
		return http.StatusCreated
	})
	err := declare(t, in, jsonSink(c)).start().wait()
	if err == nil || !strings.Contains(err.Error(), "event 20") || len(s.events()) != 19 {
		t.Errorf("%d events are stored: %v", len(s.events()), err)
	}
}

func TestOutcomesThatDoNotFitAreAnOutage(t *testing.T) {
	t.Parallel()
	for want, x := range map[string]struct {
		status int
		body   string
	}{
		"has returned 0 outcomes for 1 values": {http.StatusOK, "<html>"},
		"has returned 2 outcomes for 1 values": {http.StatusBadRequest, `[{"Status":400},{"Status":400}]`},
		"check the login":                      {http.StatusUnauthorized, "who?"},
		"429 Too Many Requests for a value":    {http.StatusMultiStatus, `[{"Status":429}]`},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			s := receive(t, func(w http.ResponseWriter, _ *http.Request, _ []keyedEvent) int {
				http.Error(w, x.body, x.status)
				return x.status
			})
			j := declare(t, events(1, 1), s.sink(httpsink.Config{Outcomes: readOutcomes})).withDeadLetters().start()
			if text := j.outage(); !strings.Contains(text, want) || len(j.letters()) > 0 {
				t.Errorf("%s; dead letters: %v", text, j.letters())
			}
		})
	}
}

func TestAnswerIsNeverCut(t *testing.T) {
	t.Parallel()
	padded := func(mebibytes int) gate {
		var requests atomic.Int32
		return func(w http.ResponseWriter, _ *http.Request, _ []keyedEvent) int {
			if requests.Add(1) > 1 {
				return 0
			}
			padding := make([]byte, 1<<20)
			for range mebibytes {
				_, _ = w.Write(padding)
			}
			_, _ = io.WriteString(w, "busy")
			return http.StatusOK
		}
	}
	for _, mebibytes := range []int{2, 65} { // the second is too long for the sink
		delivers(t, receive(t, padded(mebibytes)), httpsink.Config{Interpret: func(status int, body []byte) int {
			if bytes.HasSuffix(body, []byte("busy")) {
				return http.StatusServiceUnavailable
			}
			return status
		}})
	}
}

func TestFailureInAnUnreadAnswerFails(t *testing.T) {
	t.Parallel()
	for answer, want := range map[string]bool{
		`{"took":3,"errors":true,"items":[]}`: true,
		`{"items":[{}],"errors":true}`:        true,
		`{"errors":true,"items":[{"ind`:       true,
		`{"ok": false}`:                       true,
		`{"errors": [ {"message":"no"}]}`:     true,
		`{"errors":[]}`:                       false,
		`{"errors":false}`:                    false,
		`{"echo":{"ok":false}}`:               false,
	} {
		s := receive(t, func(w http.ResponseWriter, _ *http.Request, _ []keyedEvent) int {
			must.Get(io.WriteString(w, answer))
			return 0
		})
		j := declare(t, events(3, 1), s.sink(httpsink.Config{}))
		if failed := j.withDeadLetters().start().failsWith("Config.Interpret or Config.Outcomes"); failed != want {
			t.Errorf("%s: failed: %t", answer, failed)
		}
	}
}

// After an outage Loki rejects many old entries in a row, and takes the fresh ones behind them.
func TestDeadLettersTakeARunOfRejectedValues(t *testing.T) {
	t.Parallel()
	in, old := events(200, 1), func(e event) bool { return e.N > 10 && e.N <= 150 }
	good, rejected := split(in, old)
	for name, c := range modes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := receive(t, refusing(400, old))
			j := declare(t, in, s.sink(c)).withDeadLetters().start()
			j.finish()
			if s.has(good); !slices.Equal(j.letters(), rejected) {
				t.Errorf("dead letters: %v", j.letters())
			}
		})
	}
}

// Dead letters keep the values, so a warning is enough. Drop would lose them, so the sink waits.
func TestRejectingEverythingIsLoud(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"whole answers", "outcomes"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			var mended atomic.Bool
			s, in := receive(t, refusing(400, func(event) bool { return !mended.Load() })), events(100, 1)
			sink := s.sink(modes["lines"])
			if mode == "outcomes" {
				sink = jsonSink(judging(s, func(event) int {
					if mended.Load() {
						return http.StatusCreated
					}
					return http.StatusBadRequest
				}))
			}
			j := declare(t, in, sink).withDeadLetters()
			j.start(j.noteWarnings()).finish()
			if all := j.warned("32 values in a row"); len(all) != 1 || len(j.letters()) != len(in) {
				t.Errorf("%d dead letters, and the warnings %q", len(j.letters()), all)
			}

			j = declare(t, in, sink)
			j.step.Drop()
			if text := j.start().outage(); !strings.Contains(text, "MaxRejected") {
				t.Error(text)
			}
			mended.Store(true)
			j.finish()
			s.has(in[32:])
		})
	}
}

// The function takes each value for accepted that the answer does not list.
func TestErrorStatusOutweighsOutcomesWithoutFailure(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	s := receive(t, func(w http.ResponseWriter, _ *http.Request, _ []keyedEvent) int {
		if requests.Add(1) > 1 {
			return 0
		}
		w.WriteHeader(http.StatusBadGateway)
		return http.StatusBadGateway
	})
	delivers(t, s, httpsink.Config{Outcomes: func(_ int, _ []byte, n int) []httpsink.Outcome {
		return slices.Repeat([]httpsink.Outcome{{Status: http.StatusOK}}, n)
	}})
}

func TestFailureThatIsSentAsASuccessIsAnOutage(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		status       int
		header, body string
	}{
		"ClickHouse's header": {http.StatusOK, "X-ClickHouse-Exception-Code", ""},
		"ClickHouse's body":   {http.StatusOK, "X-ClickHouse-Server-Display-Name", "Code: 241. DB::Exception: Memory"},
		"Loki":                {260, "Server", "ingestion blocked"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set(x.header, "209")
				http.Error(w, x.body, x.status)
			}))
			t.Cleanup(server.Close)
			sink := jsonSink(httpsink.Config{URL: server.URL + "/loki/api/v1/push"})
			text := declare(t, events(1, 1), sink).start().outage()
			if !strings.Contains(text, "the answer reports a failure") {
				t.Error(text)
			}
		})
	}
}

// Only a record with the very field can be what the server has echoed.
func TestFailureCountsThoughARecordHasItsWord(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		must.Get(io.WriteString(w, `{"ok":false}`))
	}))
	t.Cleanup(server.Close)
	for record, want := range map[string]bool{`{"state":"ok"}`: true, `{"errors":true}`: true, `{"ok":false}`: false} {
		fixed := format.Func(nil, func(dst []byte, _ event) ([]byte, error) { return append(dst, record...), nil })
		j := declare(t, events(1, 1), httpsink.Sink(httpsink.Config{URL: server.URL}, fixed))
		if failed := j.start().failsWith("Config.Outcomes"); failed != want {
			t.Errorf("%s: failed: %t", record, failed)
		}
	}
}
