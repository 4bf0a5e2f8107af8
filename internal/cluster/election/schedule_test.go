package election

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// The rounds of a loss become rarer. Another loss, as when servers are restarted one after another, is answered at once.
func TestSchedule(t *testing.T) {
	var called []string
	calls := schedule{round: rounds}
	for ms := 0; ms < 30_000; ms += 50 {
		others := 2
		switch {
		case ms < 1000: // the others come
			others = ms / 500
		case ms >= 2000 && ms < 4000, ms >= 5000 && ms < 6000:
			others = 1
		}
		if round, due := calls.look(time.Unix(0, 0).Add(time.Duration(ms)*time.Millisecond), others); due {
			called = append(called, fmt.Sprintf("%d:%d", ms, round))
		}
	}
	want := "[2000:0 2150:1 2450:2 3050:3 4250:4 5000:0 5150:1 5450:2 6050:3 7250:4 9650:5]"
	if got := fmt.Sprint(called); got != want {
		t.Errorf("rounds at %s, want %s", got, want)
	}
}

// The members of a group agree whose turn it is in each round, and each has its turn.
func TestCandidate(t *testing.T) {
	names := map[string]string{"a": "s1", "b": "s2", "c": "s3", "d": "s4", "e": "s5"} // of the servers, by the ids of their members
	turns := map[string]bool{}
	for round := range rounds {
		chosen := map[string]bool{}
		for id := range names {
			g := server.RaftzGroup{ID: id, QuorumNeeded: 3, Peers: map[string]server.RaftzGroupPeer{}}
			connected := map[string]bool{}
			for other, name := range names {
				if other != id {
					g.Peers[other], connected[name] = server.RaftzGroupPeer{Name: name}, true
				}
			}
			chosen[candidate("stream", &g, connected, round)] = true
		}
		if len(chosen) != 1 {
			t.Errorf("round %d has the candidates %v", round, chosen)
		}
		maps.Copy(turns, chosen)
	}
	if len(turns) != len(names) {
		t.Errorf("only %v have had a turn", turns)
	}
}
