package cli

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/local"
)

// servers are the HTTP servers of --probes and --http. They outlive the run, for --stay-up.
type servers struct {
	postmortem local.Postmortem
	topology   string // its name; "" until it is built
	closers    []func()

	failed                    atomic.Bool // set after the two handlers
	failedPage, failedMetrics http.Handler
}

// page returns a handler that is live until the run has failed.
func (s *servers) page(live http.Handler) http.Handler {
	return s.switched(live, &s.failedPage)
}

// metrics is page for /metrics.
func (s *servers) metrics(live http.Handler) http.Handler {
	return s.switched(live, &s.failedMetrics)
}

func (s *servers) switched(live http.Handler, failed *http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler := live
		if s.failed.Load() {
			handler = *failed
		}
		handler.ServeHTTP(w, r)
	})
}

func (s *servers) close() {
	for _, stop := range s.closers {
		stop()
	}
}

// stayUp shows a failure for the time of --stay-up, or until a signal. The caller then prints the
// error once more, so that it ends the output.
func (p *Program) stayUp(ctx context.Context, l *line, s *servers, complaints io.Writer, err error) {
	wrongLine := errors.As(err, new(*usageError))
	if err == nil || wrongLine || l.service.stayUp == 0 || ctx.Err() != nil {
		return
	}
	name := s.topology
	if name == "" {
		name = p.Name
	}
	s.postmortem.Conclude(name, err)
	s.failedPage, s.failedMetrics = s.postmortem.Page(), s.postmortem.Metrics()
	s.failed.Store(true)
	p.complain(complaints, err)
	notes := &story{out: complaints, err: complaints}
	notes.line("failed", "the process stays up for %v, not ready, and then exits (--stay-up)", l.service.stayUp)
	_ = retry.Sleep(ctx, l.service.stayUp) // a signal only ends the wait
}
