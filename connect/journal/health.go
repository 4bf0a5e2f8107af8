package journal

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/transport/jsapi"
)

// probes reports whether a request is a health check. No other request without a body gets status 200: a redirect
// turns a delivery into a GET, and its sender would take that status to mean that it is stored.
func probes(r *http.Request) bool {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	return reads && r.URL.Path == "/healthz" && r.ContentLength == 0 && !delivers(r)
}

// A verdict is the last answer to a health check. Anybody may ask, so JetStream is asked once in
// verdictLasts at most.
type verdict struct {
	mu  sync.Mutex
	at  time.Time
	err error
}

const (
	verdictLasts = 250 * time.Millisecond
	probeWithin  = 800 * time.Millisecond // Kubernetes waits 1 s
)

// health returns why the journal could not store a request now, in words that a stranger may read.
func (j *Journal) health() error {
	// A full disk shows only when a write fails. That counts for a time, since a load balancer
	// sends no request that would show the end of it.
	if time.Since(time.Unix(0, j.writer.fullAt.Load())) < retryLater*time.Second {
		return ErrFull
	}
	v := &j.verdict
	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.at) < verdictLasts {
		return v.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), probeWithin)
	defer cancel()
	var info jetstream.StreamInfo
	err := jsapi.Stream{Conn: j.nc, Domain: j.opt.Domain, Name: j.opt.Stream}.Ask(ctx, "STREAM.INFO", struct{}{}, &info)
	switch v.at, v.err = time.Now(), nil; {
	case err != nil, info.Cluster != nil && info.Config.Replicas > 1 && info.Cluster.Leader == "":
		v.err = errors.New("journal: the stream is not available")
	case info.Config.MaxBytes > 0 && info.Config.MaxBytes-int64(info.State.Bytes) < min(headroom, info.Config.MaxBytes/8):
		v.err = ErrFull
	}
	return v.err
}
