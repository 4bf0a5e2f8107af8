package manual_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestTrouble types the second part of docs/guides/life.md into a shell, in a folder of its own.
func TestTrouble(t *testing.T) {
	suite.System(t)
	t.Parallel()
	dir := janitor.Dir(t, "askback-bank-")
	const preamble = `exec 2>&1
export ASKBACK_TIMEOUT=2m
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
`
	// On a busy machine a newer restore point could come before the kill.
	own := strings.NewReplacer("/tmp/bank", dir, " >v3.log", " --restore-point-every 1h >v3.log")
	_, trouble := lifeParts(t)
	typeBlocks(t, dir, trouble, preamble, own, regexp.MustCompile(`(?m)^.* Killed .*\n`))
}
