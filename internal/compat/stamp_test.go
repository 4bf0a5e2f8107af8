package compat

import (
	"errors"
	"os"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/strategy"
)

// A start that is rejected leaves the store to the release that wrote it, which --keep-program may have to run.
func TestStampRisesOnlyWhenTasksRun(t *testing.T) {
	s := must.Get(scenario.Named("folds-backtrack"))
	t.Chdir(unpack(t, must.Get(os.ReadFile(fixturePath(newestReleased, s.Name())))))
	e := &scenario.Env{Size: scenario.Size, Read: func(string, int64) {}}
	name := must.Get(askback.Plan(s.Build(e), s.Options(e)...)).Name
	expect := func(when string, newest bool) {
		t.Run(when, func(t *testing.T) {
			dir := stored.FormatOf(string(must.Get(os.ReadFile("store/" + stored.Key))))
			copied := t.TempDir() // since a server stamps its directory
			must.Do(t, os.CopyFS(copied, os.DirFS("store")))
			js := must.Get(jetstream.New(serve(t, copied)))
			stream := must.Get(js.Stream(t.Context(), natslog.StreamName(natslog.DefaultPrefix, name)))
			log := stored.FormatOf(stream.CachedInfo().Config.Metadata[stored.Key])
			if (dir == stored.Format) != newest || (log == stored.Format) != newest {
				t.Errorf("the directory has the stamp %d, and the log %d", dir, log)
			}
		})
	}

	_, err := askback.Run(t.Context(), s.Build(e), append(s.Options(e), askback.WithStrategy(strategy.Barrier))...)
	if !errors.Is(err, askback.ErrOtherPlan) {
		t.Fatalf("another plan: %v", err)
	}
	expect("rejected", false)
	must.Get(askback.Run(t.Context(), s.Build(e), s.Options(e)...))
	expect("resumed", true)
}
