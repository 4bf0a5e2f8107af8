package embed_test

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

func TestStoreCanBeCopiedAfterStop(t *testing.T) {
	for name, remove := range map[string]func(nats.JetStreamContext, string, ...nats.JSOpt) error{
		"deleted": nats.JetStreamContext.DeleteStream, "purged": nats.JetStreamContext.PurgeStream,
	} {
		t.Run(name, func(t *testing.T) {
			dir, copied := t.TempDir(), t.TempDir()
			s := start(t, embed.Options{Dir: dir})
			js, done := stream(t, s)
			for _, name := range []string{"kept", "old"} {
				must.Get(js.AddStream(&nats.StreamConfig{Name: name}))
				must.Get(js.Publish(name, []byte(name)))
			}
			streams := filepath.Join(dir, "jetstream", "$G", "streams")
			for i := range 2000 { // the removal outlasts the shutdown
				must.Do(t, os.Mkdir(filepath.Join(streams, "old", "msgs", "ballast"+strconv.Itoa(i)), 0o700))
			}
			must.Do(t, remove(js, "old"))
			done()
			must.Do(t, s.Stop())
			if left := must.Get(filepath.Glob(filepath.Join(streams, "*", "*", "ballast*"))); len(left) > 0 {
				t.Fatalf("%d entries are yet to be removed, such as %s", len(left), left[0])
			}
			must.Do(t, os.CopyFS(copied, os.DirFS(dir)))
			js, done = stream(t, start(t, embed.Options{Dir: copied}))
			defer done()
			if m, err := js.GetMsg("kept", 1); err != nil || string(m.Data) != "kept" {
				t.Errorf("the other stream has %v, %v", m, err)
			}
		})
	}
}
