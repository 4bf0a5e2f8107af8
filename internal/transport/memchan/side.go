package memchan

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// A side says which endpoints reach each other. Those of the zero side all do.
type side struct {
	process int
	between bool // it reaches other processes, not its own
	gates   bool
}

func (s side) reaches(other side) bool {
	return s.gates == other.gates && s.between == other.between && s.between == (s.process != other.process)
}

// Within returns the memory of a process, 1 or more, as a part of the network: its endpoints reach each other only. Their messages are
// pending, delivered and hit by faults like all others.
func (t *Transport) Within(process int) channel.Transport { return part{t, side{process: process}} }

// Between returns the connection of a process as a part of the network: its endpoints reach those on the connections of other processes only.
func (t *Transport) Between(process int) channel.Transport {
	return part{t, side{process, true, false}}
}

// Gates is Between for a second connection of each process, which reaches no first one.
func (t *Transport) Gates(process int) channel.Transport { return part{t, side{process, true, true}} }

type part struct {
	*Transport
	side side
}

// Join implements channel.Transport. The result is an *Endpoint.
func (p part) Join(self msgid.Alias, deliver func(channel.Message)) (channel.Endpoint, error) {
	return p.join(p.side, self, deliver)
}

// reached appends the endpoints that get a message now.
func (t *Transport) reached(to []*Endpoint, p *parcel) []*Endpoint {
	for _, e := range t.endpoints[p.to] {
		if p.side.reaches(e.side) {
			to = append(to, e)
		}
	}
	return to
}
