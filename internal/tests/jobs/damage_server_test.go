//go:build linux

package jobs

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// serve starts a server of the user's own, and returns the option of a job that uses it.
func serve(t *testing.T, dir string) (option askback.Option, stop func()) {
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: dir})
	natstest.Ready(t, s)
	return askback.WithServer(s.ClientURL()), func() {
		s.Shutdown()
		s.WaitForShutdown()
	}
}

// A log on the user's server is damaged between two runs. The second is exact, or is refused with a remedy that works.
// Only under durability process is what a power cut may have done a warning.
func TestDamageOnOwnServer(t *testing.T) {
	const first, second = 200, 300
	firstLength := func(b []byte) []byte { b[3] ^= 64; return b }
	half := func(b []byte) []byte { return b[:len(b)/2] }
	for name, c := range map[string]struct {
		durability askback.Durability
		damage     func([]byte) []byte
		warns      bool
	}{
		"healthy":              {askback.Power, func(b []byte) []byte { return b }, false},
		"a bit of a length":    {askback.Process, firstLength, false},
		"cut to half":          {askback.Power, half, false},
		"empty":                {askback.Power, func([]byte) []byte { return nil }, false},
		"a tail is not synced": {askback.Process, func(b []byte) []byte { return b[:len(b)*9/10] }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			var said bytes.Buffer
			logger := slog.New(slog.NewTextHandler(&said, &slog.HandlerOptions{Level: slog.LevelWarn}))
			run := func(j *damagedJob, more ...askback.Option) error {
				more = append(more, askback.WithKeep(), askback.WithDurability(c.durability), askback.WithLogger(logger))
				return j.run(t.Context(), more...)
			}
			on, stop := serve(t, dir)
			must.Do(t, run(&damagedJob{upTo: first}, on))
			stop()
			block := filepath.Join(dir, "jetstream/$G/streams/askback-sums/msgs/1.blk")
			must.Do(t, os.WriteFile(block, c.damage(must.Get(os.ReadFile(block))), 0o600))

			on, _ = serve(t, dir)
			next := &damagedJob{upTo: second}
			err := run(next, on)
			t.Log(err)
			refused := errors.Is(err, askback.ErrLogDamaged) && strings.Contains(err.Error(), "askback.WithRestore")
			if refused && !c.warns && name != "healthy" {
				err = run(next, on, askback.WithRestore())
			}
			must.Do(t, err)
			notBefore := int64(first)
			if c.warns {
				notBefore = 0
			}
			must.Do(t, next.exact(first, notBefore))

			last := &damagedJob{upTo: second + 10} // the server still reports what it has lost
			must.Do(t, run(last, on))
			must.Do(t, last.exact(second, second))
			if n := strings.Count(said.String(), natslog.Shortened); n > 1 || (n == 1) != c.warns {
				t.Errorf("the warnings are %q", &said)
			}
		})
	}
}

// By default a job does not resume from a log that has lost what its server had acknowledged.
func TestShortenedLogOnOwnServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	on, stop := serve(t, dir)
	must.Do(t, (&damagedJob{upTo: 200}).run(t.Context(), on, askback.WithKeep()))
	stop()
	block := filepath.Join(dir, "jetstream/$G/streams/askback-sums/msgs/1.blk")
	must.Do(t, os.Truncate(block, must.Get(os.Stat(block)).Size()*9/10))

	on, _ = serve(t, dir)
	next := &damagedJob{upTo: 300}
	for range 2 {
		err := next.run(t.Context(), on, askback.WithKeep())
		if !errors.Is(err, askback.ErrLogDamaged) || !strings.Contains(err.Error(), "sync_interval: always") {
			t.Fatal(err)
		}
	}
	must.Do(t, next.run(t.Context(), on, askback.WithKeep(), askback.WithDurability(askback.Process)))
	must.Do(t, next.exact(200, 0))
}
