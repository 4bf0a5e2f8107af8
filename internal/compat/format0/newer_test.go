package format0

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	js "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/internal/checkpoint/logfile"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// These tests give stores the stamp of the next format.

var next = fmt.Sprint(stored.Format + 1)

func refused(t *testing.T, what string, err error) {
	t.Helper()
	if !errors.Is(err, askback.ErrNewerFormat) || !strings.Contains(err.Error(), "format "+next) || strings.Contains(err.Error(), "damaged") {
		t.Errorf("%s: %v", what, err)
	}
}

func TestNewerDirectory(t *testing.T) {
	unpack(t, "numbers-acker")
	must.Do(t, os.WriteFile(filepath.Join("store", stored.Key), []byte(next), 0o666))
	content := func() map[string]string {
		all := map[string]string{}
		must.Do(t, filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
			if all[path] = ""; err == nil && !d.IsDir() {
				all[path] = string(must.Get(os.ReadFile(path)))
			}
			return err
		}))
		return all
	}
	before := content()
	_, err := askback.Run(t.Context(), numbers(bolt.Func(appendNumber)), askback.WithDir("store"))
	refused(t, "Run", err)
	if !maps.Equal(before, content()) {
		t.Error("the directory has changed")
	}
}

func TestNewerStreams(t *testing.T) {
	unpack(t, "copied-backtrack")
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	server := must.Get(embed.Start(embed.Options{Dir: "store", Listen: "127.0.0.1:0"}))
	defer func() { must.Do(t, server.Stop()) }()
	nc := must.Get(nats.Connect(server.URL()))
	defer nc.Close()
	streams, subjects := must.Get(js.New(nc)), natscluster.Subjects("c")
	must.Do(t, natscluster.Setup(ctx, nc, subjects, 1))
	info := func(name string) *js.StreamInfo { return must.Get(streams.Stream(ctx, name)).CachedInfo() }
	for _, name := range []string{"askback-copied", "pushed", "KV_" + subjects.Bucket()} {
		config := info(name).Config
		config.Metadata = map[string]string{stored.Key: next}
		must.Get(streams.UpdateStream(ctx, config))
	}
	before := info("askback-copied").State
	_, err := askback.Run(ctx, copied(nc), askback.WithServer(server.URL()), askback.WithKeep())
	refused(t, "Run with WithKeep", err)
	_, err = askback.Run(ctx, copied(nc), askback.WithServer(server.URL()))
	refused(t, "Run", err)
	if after := info("askback-copied").State; after.Msgs != before.Msgs || after.LastSeq != before.LastSeq {
		t.Errorf("the log was %+v, and is %+v", before, after)
	}
	_, err = journal.Open(ctx, nc, journal.Options{Stream: "pushed"})
	refused(t, "journal", err)
	refused(t, "bucket", natscluster.Setup(ctx, nc, subjects, 1))

	must.Get(streams.Publish(ctx, "$KV."+subjects.Bucket()+".topology.a", []byte(`{"format":`+next+`,"spec":1}`)))
	bucket := natscluster.OpenReader(nc, subjects)
	_, err = bucket.Records(ctx)
	refused(t, "records", err)
	refused(t, "watch", bucket.Watch(ctx, func(cluster.Change) {}, func() {}))
}

func TestNewerCopyOfALog(t *testing.T) {
	var file strings.Builder
	must.Do(t, gob.NewEncoder(&file).Encode(logfile.Header{Format: stored.Format + 1}))
	_, _, err := logfile.Read(strings.NewReader(file.String()))
	refused(t, "copy", err)
}
