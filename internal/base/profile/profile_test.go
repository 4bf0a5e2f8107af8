package profile_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/askback/askback/internal/base/profile"
)

// has reports whether a profile holds a text: its format is compressed protocol buffers, whose strings are plain.
func has(t *testing.T, p []byte, text string) bool {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(p))
	if err != nil {
		t.Fatal(err)
	}
	plain, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Contains(plain, []byte(text))
}

// A profile of processor time names the functions that use it, and their task.
func TestTake(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		profile.Labelled(ctx, "count.1", spin)
	}()
	for took := 250 * time.Millisecond; ; took *= 2 { // a busy machine may not run spin at once
		p, err := profile.Take(t.Context(), profile.Query{Kind: profile.CPU, Duration: took})
		if err != nil {
			t.Fatal(err)
		}
		if has(t, p, "profile_test.spin") && has(t, p, "count.1") {
			break
		}
		if took > 10*time.Second {
			t.Fatal("the profile has no sample of a goroutine that is always busy")
		}
	}
	p, err := profile.Take(t.Context(), profile.Query{Kind: profile.Goroutine})
	if err != nil || !has(t, p, "profile_test.spin") || !has(t, p, "count.1") {
		t.Errorf("goroutines: %v", err)
	}
	stop()
	<-ended
	if p, err := profile.Take(t.Context(), profile.Query{Kind: profile.Heap}); err != nil || !has(t, p, "inuse_space") {
		t.Errorf("heap: %v", err)
	}
	for _, q := range []profile.Query{{}, {Kind: "trace"}, {Kind: profile.CPU}, {Kind: profile.CPU, Duration: time.Hour}} {
		if _, err := profile.Take(t.Context(), q); !errors.Is(err, profile.ErrQuery) {
			t.Errorf("%+v: %v", q, err)
		}
	}
}

func spin(ctx context.Context) {
	for ctx.Err() == nil {
	}
}

// The first request begins a profile, the same one returns it, and another one is refused meanwhile.
func TestTaker(t *testing.T) {
	var taker profile.Taker
	defer taker.Close()
	q := profile.Query{Kind: profile.CPU, Duration: time.Minute}
	if p, err := taker.Ask("a", q); p != nil || err != nil {
		t.Fatal(len(p), err)
	}
	if _, err := taker.Ask("b", q); !errors.Is(err, profile.ErrBusy) {
		t.Error(err)
	}
	taker.Close() // breaks it off
	if p, err := taker.Ask("a", q); len(p) == 0 || err != nil {
		t.Errorf("%d bytes, %v", len(p), err)
	}
	if _, err := taker.Ask("c", q); !errors.Is(err, profile.ErrBusy) {
		t.Error(err)
	}
	var next profile.Taker
	defer next.Close()
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		p, err := next.Ask("a", profile.Query{Kind: profile.Heap})
		if err != nil || time.Since(began) > 10*time.Second {
			t.Fatal("in vain waited for a profile of the heap", err)
		}
		if p != nil {
			break
		}
	}
}
