package cli

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// Errors and logs name the place of a bad record. Its values are shown on request only.
func TestErrorsQuoteNoRecord(t *testing.T) {
	type login struct {
		User string
		PIN  int
	}
	const private = "hunter2"
	path := filepath.Join(t.TempDir(), "logins.csv")
	run := func(row string, drops bool) (logged string, err error) {
		must.Do(t, os.WriteFile(path, []byte("User,PIN\n"+row+"\n"), 0o600))
		top := stream.New("logins")
		in := stream.From(top, "in", files.Read(format.CSV[login](), path))
		if drops {
			in.Drop()
		}
		stream.ForEach(in, "out", func(context.Context, login) error { return errors.New("no such tenant") })
		var log bytes.Buffer
		_, err = askback.Run(t.Context(), top, askback.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		return log.String(), err
	}
	for row, place := range map[string]string{private + ",1": "no such tenant", "ada," + private: "logins.csv"} {
		logged, err := run(row, false)
		failed, ok := errors.AsType[*bolt.TupleError](err)
		if !ok {
			t.Fatal(err)
		}
		text := err.Error()
		if strings.Contains(text+failed.Error()+logged, private) ||
			!strings.Contains(text, place) || !strings.Contains(text, "--skip "+failed.Skip) {
			t.Errorf("the error is %v\nand the log %s", err, logged)
		}
		for _, whole := range []string{failed.Tuple, failed.Verbose(), failure.Reveal(err).Error()} {
			if !strings.Contains(whole, private) {
				t.Errorf("on request: %s", whole)
			}
		}
	}
	logged, err := run("ada,"+private, true)
	if err != nil || strings.Contains(logged, private) || !strings.Contains(logged, "logins.csv") {
		t.Errorf("a dropped record: %v\n%s", err, logged)
	}
}
