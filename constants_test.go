package askback

import (
	"fmt"
	"testing"
)

// The runtime's own lists must keep the order of the public constants.
func TestConstantsHaveTheirWords(t *testing.T) {
	got := fmt.Sprint(Starting, Running, Restoring, Finishing, Complete, Restarting, Failed,
		Disconnected, Reconnected, SlowConsumer, Denied, Foreign, ConnectionError, Closed,
		StoreFailed, StoreBack, Undrained, Notice, StateMoves, Saved, NotSaved, NotSaved+1)
	const want = "starting running restoring finishing complete restarting FAILED " +
		"disconnected reconnected slow consumer denied foreign message failed closed " +
		"failed takes writes again not drained notice moves saved not saved event(15)"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
