package manual_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestLife types the first part of docs/guides/life.md into a shell. The folder and the port of the cluster
// are the test's own, and its commands have the patience that a busy machine needs.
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
	life, _ := lifeParts(t)
	typeBlocks(t, dir, life, preamble, own, progress)
}

// lifeParts divides all blocks of docs/guides/life.md between its two jobs.
func lifeParts(t *testing.T) (life, trouble []block) {
	t.Helper()
	const heading = "\n## When a job is in trouble\n"
	page := read(t, root+"/docs/guides/life.md")
	first, _, _ := strings.Cut(page, heading)
	all, n := blocks(page), len(blocks(first))
	if n == 0 || n == len(all) {
		t.Fatalf("docs/guides/life.md: want blocks before and after the heading %q", heading)
	}
	return all[:n], all[n:]
}
