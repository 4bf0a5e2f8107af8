package compat

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
)

// services are the servers of scenario.Services. A fixture holds kfake's own directory "kafka", and servicesFile.
type services struct {
	t        *testing.T
	dir      string
	broker   *kafkatest.Broker
	store    *s3test.Store
	receiver *httptest.Server

	mu    sync.Mutex
	posts map[string]string // by idempotency key
}

const (
	servicesFile = "services.json"
	bucket       = "bucket"
)

// servicesData is the content of servicesFile.
type servicesData struct {
	Objects map[string][]byte
	Posts   map[string]string
}

// startServices starts the servers with the topics of a directory, and no other data.
func startServices(t *testing.T, dir string) *services {
	s := &services{t: t, dir: must.Get(filepath.Abs(dir)), store: s3test.InMemory(t), posts: map[string]string{}}
	s.broker = kafkatest.Fake(t, kafkatest.Options{Fake: []kfake.Opt{kfake.DataDir(filepath.Join(s.dir, "kafka"))}})
	s3test.Setenv(t, s.store.URL)
	s.receiver = httptest.NewServer(s)
	t.Cleanup(s.receiver.Close)
	return s
}

// ServeHTTP keeps one body for each idempotency key. A repeated key must have the same body.
func (s *services) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key, text := r.Header.Get("Idempotency-Key"), strings.TrimSpace(string(body))
	if earlier, ok := s.posts[key]; ok && earlier != text {
		s.t.Errorf("key %s came with %q, and now with %q", key, earlier, text)
	}
	s.posts[key] = text
}

// fill makes the topics and the input of a new job.
func (s *services) fill() {
	s.broker.Create("in", 1, "retention.ms=-1")
	s.broker.Create("out", 2, "retention.ms=-1")
	s.broker.Create("latest", 2, "cleanup.policy=compact")
	s.broker.Create("copy", 1, "cleanup.policy=compact")
	var records []*kgo.Record
	for _, text := range scenario.ServiceInput() {
		records = append(records, &kgo.Record{Topic: "in", Value: []byte(text)})
	}
	s.broker.Produce(records...)
	s.store.Put(s.t, bucket, "in/records", []byte(strings.Join(scenario.ServiceInput(), "\n")+"\n"))
}

// save stops Kafka, and writes all data to the directory.
func (s *services) save() {
	s.broker.Fake.Close()
	s.receiver.Close()
	data := servicesData{Objects: map[string][]byte{}, Posts: s.posts}
	for _, key := range s.store.Keys(s.t, bucket, "") {
		data.Objects[key] = s.store.Get(s.t, bucket, key)
	}
	must.Do(s.t, os.WriteFile(filepath.Join(s.dir, servicesFile), must.Get(json.Marshal(data)), 0o644))
}

// restore loads what save has written.
func (s *services) restore() {
	var data servicesData
	must.Do(s.t, json.Unmarshal(must.Get(os.ReadFile(filepath.Join(s.dir, servicesFile))), &data))
	for key, content := range data.Objects {
		s.store.Put(s.t, bucket, key, content)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.posts = data.Posts
}

// delivered returns the lines that all sinks have written, and of a mirror the present ones.
func (s *services) delivered() (lines []string) {
	for _, r := range s.broker.Committed("out") {
		_, width := binary.Varint(r.Value) // Avro's length of the only field
		lines = append(lines, string(r.Value[width:]))
	}
	rows := map[string]string{}
	for _, r := range s.broker.Committed("copy") {
		rows[string(r.Key)] = string(r.Value)
	}
	lines = slices.AppendSeq(lines, maps.Values(rows))
	for _, key := range s.store.Keys(s.t, bucket, "out/") {
		text := string(s.store.Get(s.t, bucket, key))
		lines = append(lines, strings.Split(strings.TrimSuffix(text, "\n"), "\n")...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.AppendSeq(lines, maps.Values(s.posts))
}
