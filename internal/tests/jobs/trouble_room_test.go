//go:build unix

package jobs

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
)

// The input is larger than its share of the account, whose server syncs too seldom for anything to be purged.
func TestLogAheadWaitsForRoom(t *testing.T) {
	t.Parallel()
	const n, room = 30_000, 64 << 20
	j, log, path := newJob(t), new(runLog), filepath.Join(t.TempDir(), "in.log")
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir()})
	limit := func(bytes int64) error {
		limits := server.JetStreamAccountLimits{MaxStore: bytes, MaxMemory: -1, MaxStreams: -1, MaxConsumers: -1}
		return s.GlobalAccount().UpdateJetStreamLimits(map[string]server.JetStreamAccountLimits{"": limits})
	}
	must.Do(t, limit(room))
	lines := make([]string, n)
	for i := range lines {
		lines[i] = fmt.Sprintf("%012d%1000s", i+1, "")
	}
	appendLine(t, path, strings.Join(lines, "\n"))
	program := func(last string) *stream.Topology {
		return numbering(j, last, func(top *stream.Topology) stream.Stream[string] {
			return stream.From(top, "in", files.Follow(format.Text(), path))
		})
	}
	options := []askback.Option{askback.WithServer(s.ClientURL()), askback.WithKeep(), log.option()}
	j.dir = ""
	ctx, kill := context.WithTimeout(t.Context(), time.Minute)
	defer kill()
	waits := askback.OnProgress(func(askback.Progress) {
		if log.times("reads on when the servers have synced") > 0 {
			kill()
		}
	})
	_, err := askback.Run(ctx, program(lines[n-1][:12]), append(options, waits)...)
	if !errors.Is(err, context.Canceled) || j.written() == n {
		t.Fatalf("the source has not waited: %v, %d lines", err, j.written())
	}
	must.Do(t, limit(-1))
	before := j.lines
	j.must(program(lines[n-1][:12]), options...)
	j.lines = slices.Sorted(slices.Values(append(before, j.lines...)))
	j.wantNumbered(n)
	appendLine(t, path, "after")
	if j.must(program("after"), options...); j.lines[len(j.lines)-1] != fmt.Sprint("after ", n+1) {
		t.Errorf("the last line is %q", j.lines[len(j.lines)-1])
	}
}
