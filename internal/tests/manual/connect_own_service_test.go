package manual_test

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// A feedService is the outside of docs/connect/own.md.
type feedService struct {
	URL, Token string

	mu     sync.Mutex
	paused bool
	feeds  map[string]*servedFeed
}

type servedFeed struct {
	id      string
	records []string
	writers map[string]feedWriter
}

type feedWriter struct {
	Epoch    int64
	Position string
}

func startFeedService(t *testing.T) *feedService {
	s := &feedService{Token: rand.Text(), feeds: map[string]*servedFeed{}}
	mux := http.NewServeMux()
	mux.Handle("GET /feeds", s.handler(s.list))
	mux.Handle("GET /feeds/{feed}", s.handler(s.page))
	mux.Handle("POST /feeds/{feed}/writers/{writer}/claim", s.handler(s.claim))
	mux.Handle("POST /feeds/{feed}/writers/{writer}/commit", s.handler(s.commit))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

func (s *feedService) handler(serve func(*http.Request) (status int, answer any)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.paused {
			panic(http.ErrAbortHandler) // breaks the connection
		}
		status, answer := http.StatusUnauthorized, any("unknown token")
		if r.Header.Get("Authorization") == "Bearer "+s.Token {
			status, answer = serve(r)
		}
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(answer) // the client may have been killed
	}
}

func (s *feedService) list(*http.Request) (int, any) {
	var all []map[string]any
	for name, f := range s.feeds {
		all = append(all, map[string]any{"name": name, "id": f.id, "first": 0, "end": len(f.records)})
	}
	return http.StatusOK, all
}

func (s *feedService) page(r *http.Request) (int, any) {
	from, _ := strconv.Atoi(r.FormValue("from"))
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	f := s.feeds[r.PathValue("feed")]
	if f == nil || from > len(f.records) {
		return http.StatusGone, "the feed does not have this offset"
	}
	return http.StatusOK, map[string]any{"id": f.id, "records": f.records[from:min(from+limit, len(f.records))]}
}

func (s *feedService) claim(r *http.Request) (int, any) {
	f := s.feed(r.PathValue("feed"))
	w := f.writers[r.PathValue("writer")]
	w.Epoch++
	f.writers[r.PathValue("writer")] = w
	return http.StatusOK, w
}

func (s *feedService) commit(r *http.Request) (int, any) {
	var c struct {
		feedWriter
		Records []string
	}
	if err := json.NewDecoder(r.Body).Decode(&c); err != nil {
		return http.StatusBadRequest, err.Error()
	}
	f := s.feed(r.PathValue("feed"))
	if c.Epoch != f.writers[r.PathValue("writer")].Epoch {
		return http.StatusConflict, "the writer was claimed again"
	}
	f.records, f.writers[r.PathValue("writer")] = append(f.records, c.Records...), c.feedWriter
	return http.StatusOK, struct{}{}
}

// feed returns a feed, which it makes if need be. The caller holds mu.
func (s *feedService) feed(name string) *servedFeed {
	if s.feeds[name] == nil {
		s.feeds[name] = &servedFeed{id: rand.Text(), writers: map[string]feedWriter{}}
	}
	return s.feeds[name]
}

func (s *feedService) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *feedService) Add(feed, record string) {
	s.locked(func() { s.feed(feed).records = append(s.feed(feed).records, record) })
}

// Strings returns the records of a feed, which are JSON strings without escapes.
func (s *feedService) Strings(feed string) (all []string) {
	s.locked(func() {
		for _, record := range s.feed(feed).records {
			all = append(all, strings.Trim(record, `"`))
		}
	})
	return all
}

func (s *feedService) Pause()       { s.locked(func() { s.paused = true }) }
func (s *feedService) Resume()      { s.locked(func() { s.paused = false }) }
func (s *feedService) RemoveFeeds() { s.locked(func() { clear(s.feeds) }) }

// RecreateFeeds replaces each feed by one with as many other records.
func (s *feedService) RecreateFeeds() {
	s.locked(func() {
		for name, old := range s.feeds {
			delete(s.feeds, name)
			for range old.records {
				s.feed(name).records = append(s.feed(name).records, `"other"`)
			}
		}
	})
}
