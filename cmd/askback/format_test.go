package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
)

func TestNewerDirectories(t *testing.T) {
	dev := []string{"dev", "--dir", "data", "--listen", "127.0.0.1:0", "--http", ""}
	for name, c := range map[string]struct {
		stamped string
		args    []string
	}{
		"dev":               {"data", dev},
		"server of dev":     {"data/nats", dev},
		"supervisor of dev": {"data/" + supervisorDir, dev},
		"server":            {"data", []string{"server", "--dir", "data", "--listen", "127.0.0.1:0"}},
		"configured server": {"data", []string{"server", "--config", "nats.conf"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			stamp, path := fmt.Sprint(stored.Format+1), filepath.Join(c.stamped, stored.Key)
			must.Do(t, os.MkdirAll(c.stamped, 0o700))
			must.Do(t, os.WriteFile(path, []byte(stamp), 0o600))
			must.Do(t, os.WriteFile("nats.conf", []byte("listen: \"127.0.0.1:-1\"\njetstream { store_dir: data }"), 0o600))
			names := func() (all []string) {
				must.Do(t, filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
					all = append(all, path)
					return err
				}))
				return all
			}
			before := names()
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			if _, _, err := compared(ctx, c.args...); !errors.Is(err, stored.ErrNewer) {
				t.Errorf("%v: %v", c.args, err)
			}
			if after := names(); !slices.Equal(before, after) || string(must.Get(os.ReadFile(path))) != stamp {
				t.Errorf("the files were %v, and are %v", before, after)
			}
		})
	}
}
