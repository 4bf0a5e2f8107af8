package files_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

type logRecord struct{ Text string }

// jsonLogs returns an outside of JSON lines.
func jsonLogs(t *testing.T) connecttest.Outside {
	dir := t.TempDir()
	add := func(partition int, text string) {
		path := filepath.Join(dir, fmt.Sprint(partition, ".log"))
		f := must.Get(os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666))
		must.Get(f.WriteString(text))
		must.Do(t, f.Close())
	}
	each := func(change func(path string) error) func() {
		return func() {
			for _, path := range must.Get(filepath.Glob(filepath.Join(dir, "*"))) {
				must.Do(t, change(path))
			}
		}
	}
	return connecttest.Outside{
		Address: dir,
		Append: func(partition int, records []string) {
			add(partition, `{"Text":"`+strings.Join(records, "\"}\n{\"Text\":\"")+"\"}\n")
		},
		AppendBad: func(partition int) { add(partition, "{\"Text\":7}\n") },
		Damage: map[string]func(){
			"removed":   each(os.Remove),
			"truncated": each(func(path string) error { return os.Truncate(path, 100) }),
			"rewritten": each(func(path string) error {
				return os.WriteFile(path, []byte(strings.ToUpper(string(must.Get(os.ReadFile(path))))), 0o666)
			}),
		},
	}
}

func TestReadConformance(t *testing.T) {
	suite.System(t)
	t.Parallel()
	connecttest.Source[logRecord]{
		New: jsonLogs,
		Open: func(_ *testing.T, dir string) stream.Source[logRecord] {
			return files.Read(format.JSON[logRecord](), dir).AtOnce(2)
		},
		Text: func(r logRecord) string { return r.Text },
	}.Test(t)
}

func TestFollowConformance(t *testing.T) {
	suite.System(t)
	t.Parallel()
	connecttest.Source[logRecord]{
		New: jsonLogs,
		Open: func(_ *testing.T, dir string) stream.Source[logRecord] {
			return files.Follow(format.JSON[logRecord](), dir)
		},
		Text: func(r logRecord) string { return r.Text },
		Live: true,
	}.Test(t)
}
