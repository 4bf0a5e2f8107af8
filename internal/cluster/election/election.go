// Package election has NATS servers elect other leaders at once when a server is lost.
//
// A NATS server notices the loss of a leader by its silence: after 4 to 9 s without a heartbeat it calls an election. But when a process
// is killed, the system closes its connections, so the other servers know within milliseconds that it is gone. Watch waits for that, and
// then calls the elections of the groups (streams, and the metadata) that the lost server led.
//
// It changes neither heartbeats nor election timeouts. So a server that is slow, starved or behind a slow disk loses no leadership that it
// would have kept, and a cluster may mix servers with and without Watch: one that has none votes, and takes its time to call an
// election itself. Whether a server may lead is still decided by the votes of a majority, which refuse one whose log is behind.
package election

import (
	"context"
	"hash/crc32"
	"reflect"
	"slices"
	"sync"
	"time"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/cluster/beat"
)

// Times of Watch.
const (
	lookEvery = 20 * time.Millisecond // while a server is missing, or not watched
	calmEvery = time.Second           // otherwise, for servers that are added
	// A round that has led to no leader is followed by another one after firstPause, and then after twice that, and so on: votes take
	// longer on a busy machine. The last of the rounds comes when the server's own timeouts have begun to end.
	firstPause = 150 * time.Millisecond
	rounds     = 6
)

// Watch calls elections whenever a server of the cluster is lost, until ctx ends. End it before the server is shut down.
func Watch(ctx context.Context, s *server.Server) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	calls, peers, watched := schedule{round: rounds}, newPeers(s), 0
	whole := 0 // how many others there are when none is missing
	if s.JetStreamIsClustered() {
		whole = 2
	}
	for changed := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-peers.changed:
			watched, changed = -1, time.Now()
			timer.Reset(lookEvery / 2) // a server has several connections, which end one by one
			continue
		case <-timer.C:
		}
		if watched != s.NumRemotes() {
			watched = peers.watch(s)
		}
		if round, due := calls.look(time.Now(), s.NumRemotes()); due {
			callElections(s, round)
		}
		if whole = max(whole, calls.others); watched == whole && calls.round == rounds && time.Since(changed) > calmEvery {
			timer.Reset(beat.Within(calmEvery))
		} else {
			timer.Reset(lookEvery)
		}
	}
}

// A schedule holds the rounds after the last loss of a server.
type schedule struct {
	others int       // servers that were connected when it was looked last
	round  int       // the next one; rounds: none
	next   time.Time // not before then
}

// look takes the number of connected servers, and returns a round if one is due. A loss begins anew, also while the rounds of an
// earlier one go on.
func (c *schedule) look(now time.Time, others int) (round int, due bool) {
	if others < c.others {
		c.round, c.next = 0, now
	}
	c.others = others
	if c.round == rounds || now.Before(c.next) {
		return 0, false
	}
	round = c.round
	c.round, c.next = round+1, now.Add(firstPause<<round)
	return round, true
}

// callElections has the server stand for election in each group whose leader is not connected, if it is its turn.
func callElections(s *server.Server, round int) {
	routes, err := s.Routez(nil)
	if err != nil {
		return // it has no cluster
	}
	connected := map[string]bool{}
	for _, r := range routes.Routes {
		connected[r.RemoteName] = true
	}
	accounts, err := s.Accountz(nil)
	if err != nil {
		return
	}
	for _, account := range accounts.Accounts {
		groups := s.Raftz(&server.RaftzOptions{AccountFilter: account})
		if groups == nil {
			continue
		}
		for name, g := range (*groups)[account] {
			if g.Leader != g.ID && !connected[g.Peers[g.Leader].Name] && candidate(name, &g, connected, round) == g.ID {
				stand(lookupRaftNode(s, name))
			}
		}
	}
}

// candidate returns the member of a group whose turn it is to stand for election, or "" if too few are connected to elect one. There is one
// at a time, since two could take each other's votes. The next round has the next one: the first may lack entries, or have no Watch. Groups
// begin with different members, so that not all leaders are on one server.
func candidate(name string, g *server.RaftzGroup, connected map[string]bool, round int) string {
	members := []string{g.ID}
	for id, p := range g.Peers {
		if connected[p.Name] {
			members = append(members, id)
		}
	}
	if len(members) < g.QuorumNeeded {
		return ""
	}
	slices.Sort(members)
	return members[(int(crc32.ChecksumIEEE([]byte(name)))+round)%len(members)]
}

// stand has a member stand for election as if the old leader had named it its successor. The exported Campaign waits for up to 0.8 s before,
// and CampaignImmediately lets servers vote that have lost their log.
func stand(n server.RaftNode) {
	if group, ok := n.(sync.Locker); ok {
		group.Lock()
		defer group.Unlock()
		_ = xferCampaign(reflect.ValueOf(n).UnsafePointer()) // it fails if the member leads by now
	}
}

// The server exports neither of these. A version without them does not link; one that has changed them fails the test of this package.

//go:linkname lookupRaftNode github.com/nats-io/nats-server/v2/server.(*Server).lookupRaftNode
func lookupRaftNode(s *server.Server, group string) server.RaftNode

//go:linkname xferCampaign github.com/nats-io/nats-server/v2/server.(*raft).xferCampaign
func xferCampaign(raft unsafe.Pointer) error
