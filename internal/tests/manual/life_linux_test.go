package manual_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestLife types docs/life.md into a shell. The folder and the port of the cluster are the test's own,
// and its commands have the patience that a busy machine needs.
func TestLife(t *testing.T) {
	suite.System(t)
	t.Parallel()
	dir := janitor.Dir(t, "askback-shop-")
	const preamble = `exec 2>&1
umask 022
export ASKBACK_TIMEOUT=2m
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
`
	const ready = "until grep -q ready dev.log; do sleep 0.1; done\n"
	own := strings.NewReplacer("/tmp/shop", dir,
		"askback dev ", "askback dev --listen 127.0.0.1:0 --http '' --detection 1m --dir "+dir+"/cluster ",
		ready, ready+"ASKBACK_SERVER=$(grep -om1 'nats://[0-9.:]*' dev.log)\nexport ASKBACK_SERVER\n",
		" >v", " --drain-timeout 0 >v")
	progress := regexp.MustCompile(`(?m)^(.* …|uploaded .*)\n`)
	typeIn(t, dir, "life.md", preamble, own, progress)
}
