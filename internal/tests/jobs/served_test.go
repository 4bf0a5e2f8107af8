package jobs

import (
	"context"
	"errors"
	"iter"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A servedService is a job that runs until the test ends.
type servedService struct {
	askback.Job
	health askback.Health
	drain  chan struct{}
	done   chan struct{}
	err    error
}

func servedServe(t *testing.T, top *stream.Topology, options ...askback.Option) *servedService {
	s := new(servedService)
	s.start(t, top, options...)
	return s
}

func (s *servedService) start(t *testing.T, top *stream.Topology, options ...askback.Option) {
	s.drain, s.done = make(chan struct{}), make(chan struct{})
	ctx, cancel := context.WithCancel(context.Background())
	options = append(options, askback.WithJob(&s.Job), askback.WithHealth(&s.health),
		askback.WithDrain(s.drain, time.Minute))
	done := s.done
	go func() {
		defer close(done)
		_, s.err = askback.Run(ctx, top, options...)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
}

func (s *servedService) stop(t *testing.T) {
	t.Helper()
	close(s.drain)
	<-s.done
	must.Do(t, s.err)
}

// patient returns a context that ends only if the test hangs.
func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// brief returns the context of a read that cannot succeed.
func brief(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func collect[T any](t *testing.T, all iter.Seq2[T, error]) (list []T) {
	t.Helper()
	for v, err := range all {
		must.Do(t, err)
		list = append(list, v)
	}
	return list
}

// has checks the value of a key.
func has[K, V any](t *testing.T, view askback.View[K, V], key K, want V) {
	t.Helper()
	got, found, err := view.Get(patient(t), key)
	if err != nil || !found || !reflect.DeepEqual(got, want) {
		t.Errorf("key %v has %+v (%t, %v), want %+v", key, got, found, err, want)
	}
}

func lacks[K, V any](t *testing.T, view askback.View[K, V], key K) {
	t.Helper()
	got, found, err := view.Get(patient(t), key)
	if err != nil || found {
		t.Errorf("key %v has %+v (%t, %v), want none", key, got, found, err)
	}
}

// servedAwait waits until a key has a value.
func servedAwait[K, V any](t *testing.T, view askback.View[K, V], key K, want V) {
	t.Helper()
	for ctx := patient(t); ; time.Sleep(time.Millisecond) {
		got, _, err := view.Get(ctx, key)
		if reflect.DeepEqual(got, want) {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("key %v has %+v (%v), want %+v", key, got, err, want)
		}
	}
}

// servedFails checks the text of an error, and whether it is an ErrUnavailable.
func servedFails(t *testing.T, err error, unavailable bool, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || errors.Is(err, askback.ErrUnavailable) != unavailable {
		t.Errorf("got the error %v; want %q, unavailable: %t", err, text, unavailable)
	}
}
