package nimbus

import (
	"strconv"
	"testing"
	"time"
)

func TestPolledReadLeavesFewEvents(t *testing.T) {
	var reads recentReads
	began, events := time.Now(), 0
	for after := time.Duration(0); after < time.Hour; after += time.Second {
		if reads.due(began.Add(after), dataRead{key: "alice", what: "the state of count"}) {
			events++
		}
	}
	if events != 6 {
		t.Errorf("an hour of polling has left %d events, want 6", events)
	}
	for user := range 2 * maxReads {
		if !reads.due(began, dataRead{key: strconv.Itoa(user), what: "the state of count"}) {
			t.Fatalf("the first read of user %d leaves no event", user)
		}
	}
	if len(reads.told) > maxReads {
		t.Errorf("%d reads are remembered", len(reads.told))
	}
}
