package askback_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A run on a server that lacks what it needs names the lack and the remedy: before it starts, or, when room is missing, in
// the state of a task, which waits for it.
func TestServerLacks(t *testing.T) {
	account := func(limits string) string {
		return `jetstream { store_dir: "$DIR" }` + "\n" + `accounts { A { ` + limits + `, users: [{user: a, password: a}] } }` + "\nno_auth_user: a\n"
	}
	old := natstest.Pretend(t, "2.10.29")
	for name, c := range map[string]struct {
		url, config string
		want        string
		class       error // nil: the run waits
	}{
		"too old":              {url: old, want: "version 2.10.29; replace it by 2.11 or newer", class: askback.ErrServer},
		"without JetStream":    {want: "start the server with -js", class: askback.ErrServer},
		"account without":      {config: account("jetstream: disabled"), want: "enable it for the account", class: askback.ErrServer},
		"account without disk": {config: account("jetstream { max_file: 0, max_mem: 1000000 }"), want: "or of the account (max_file)", class: errAny},
		"account of no stream": {config: account("jetstream { max_file: 100000, max_streams: 1 }") + "# taken", want: "raise the account's max_streams", class: errAny},
		"account full":         {config: account("jetstream { max_file: 100 }"), want: "raise the account's limits (max_file)"},
		"account soon full":    {config: account("jetstream { max_file: 2000 }"), want: "raise the account's limits (max_file)"},
		"server full":          {config: `jetstream { store_dir: "$DIR", max_file: 2000 }`, want: "raise the server's limits (max_file_store)"},
	} {
		t.Run(name, func(t *testing.T) {
			url := c.url
			if url == "" {
				url = configured(t, c.config)
			}
			if strings.HasSuffix(c.config, "# taken") {
				nc, _ := natstest.MakeStream(t, url, "other")
				nc.Close()
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			shown := ""
			_, err := askback.Run(ctx, numbers(), askback.WithServer(url), askback.WithSnapshotEvery(10*time.Millisecond), askback.OnProgress(func(p askback.Progress) {
				for _, i := range p.Tasks {
					if err := errors.Join(i.LogError, i.Err); err != nil && shown == "" {
						shown = err.Error()
						cancel()
					}
				}
			}))
			if c.class != nil {
				if err == nil || !strings.Contains(err.Error(), c.want) || c.class != errAny && !errors.Is(err, c.class) {
					t.Errorf("%v, want %q", err, c.want)
				}
			} else if !errors.Is(err, context.Canceled) || !strings.Contains(shown, c.want) {
				t.Errorf("the run ended with %v; shown was %q, want %q", err, shown, c.want)
			}
		})
	}
}

var errAny = errors.New("any")

// numbers is a topology of a source without an end and a sink.
func numbers() *topology.Builder {
	b := topology.New("numbers")
	b.Spout("numbers", spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Emit(i) }).Rate(100_000)).Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("numbers")
	return b
}

// configured runs a server with a configuration, in which $DIR is a directory, and returns its address.
func configured(t *testing.T, config string) string {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "server.conf")
	text := "listen: 127.0.0.1:-1\n" + os.Expand(config, func(string) string { return dir })
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s := natstest.Configured(t, file)
	natstest.Ready(t, s)
	return s.ClientURL()
}
