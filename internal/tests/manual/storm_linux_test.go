package manual_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/suite"
)

// stormCluster starts the cluster that the reader has in another terminal. Its function await repeats a command of
// askback until the output matches a pattern.
const stormCluster = `exec 2>&1
umask 022
dir=%q
export ASKBACK_TIMEOUT=2m PATH="$dir:$PATH"
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
go build -o "$dir" ./cmd/askback ./examples/storm
askback dev --listen 127.0.0.1:0 --http '' --detection 1m --dir "$dir/cluster" >"$dir/dev.log" &
until grep -qs ready "$dir/dev.log"; do sleep 0.1; done
export ASKBACK_SERVER=$(grep -om1 'nats://[0-9.:]*' "$dir/dev.log")
await() { until askback "$1" storm | grep -E "$2" >/dev/null; do sleep 0.2; done; }
`

// TestStorm types docs/guides/storm.md into a shell. Each line of its text blocks must be in the output.
func TestStorm(t *testing.T) {
	suite.System(t)
	t.Parallel()
	dir := janitor.Dir(t, "askback-storm-")
	own := strings.NewReplacer(
		"go run ./examples/storm", "storm",
		"kill -9", "await describe '^count.0 .* running +1 +[1-9]'\nkill -9",
		"askback explain storm\n", "await explain 'recovered .* count.0'\naskback explain storm\n",
		"askback logs", "await logs counts:\naskback logs",
	)
	script := fmt.Sprintf(stormCluster, dir)
	shown := ""
	for _, b := range blocks(read(t, root+"/docs/guides/storm.md")) {
		switch b.language {
		case "sh":
			script += own.Replace(b.text)
		case "text":
			shown += b.text
		}
	}
	if !strings.Contains(script, "kill -9") || !strings.Contains(shown, "asked") {
		t.Fatal("the page does not show a killed worker and its ASK")
	}
	output := shell(t, dir, script)
	for line := range strings.Lines(shown) {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSpace(line)), "…", ".+")
		if !regexp.MustCompile(pattern).MatchString(output) {
			t.Errorf("the page shows\n%sbut the commands print\n%s", line, output)
		}
	}
}
