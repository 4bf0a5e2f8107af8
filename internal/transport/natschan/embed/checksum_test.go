package embed_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// The process dies when the server has replaced a stream's configuration, and not yet its checksum.
func TestStreamSurvivesHalfAnUpdate(t *testing.T) {
	opts := embed.Options{Dir: t.TempDir()}
	s := start(t, opts)
	js, hangUp := stream(t, s)
	config := &nats.StreamConfig{Name: "log", Metadata: map[string]string{"life": "first"}}
	must.Get(js.AddStream(config))
	must.Get(js.Publish("log", nil))
	path := filepath.Join(opts.Dir, "jetstream", "$G", "streams", "log", "meta.sum")
	sum := must.Get(os.ReadFile(path))
	config.Metadata["life"] = "second"
	must.Get(js.UpdateStream(config))
	hangUp()
	must.Do(t, s.Stop())
	must.Do(t, os.WriteFile(path, sum, 0o600))

	js, hangUp = stream(t, start(t, opts))
	defer hangUp()
	if info, err := js.StreamInfo("log"); err != nil || info.Config.Metadata["life"] != "second" || info.State.Msgs != 1 {
		t.Errorf("%+v, %v", info, err)
	}
}
