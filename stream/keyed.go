package stream

import (
	"time"

	"github.com/askback/askback/internal/operator"
)

// A Keyed is a stream by key: the values with equal keys come to the same task of the step that reads it.
type Keyed[K, T any] struct{ g grouped }

// A grouped is a stream by key to code that is not compiled for its types.
type grouped struct {
	t       *Topology
	from    []edge
	route   *operator.Keying
	every   time.Duration
	expire  time.Duration // how long a key is kept that has no value; 0: for good
	read    timeReader    // of ExpireAfter
	combine bool
	running bool
}

// port makes the port of a step that reads the stream by key.
func (g *grouped) port(typ *operator.Type) port {
	return port{edges: g.from, typ: typ, key: g.route, running: g.running}
}

// KeyBy groups a stream by the key that f computes. A key is text, bytes, a number, a truth value, a time, a type with a
// form of its own such as a UUID, a netip.Addr or a *big.Int, or an array or a struct of these. Equal instants are one key,
// which comes back in UTC. F must be deterministic and cheap: it is called where a value is sent and where it arrives. A
// []byte that it returns may be part of its argument.
//
// A pointer stands for its value, and nil is a key of its own. All NaNs are one key, and so are -0 and 0, nil and empty
// bytes, both forms of a net.IP, equal big numbers, and the decimals 1.5 and 1.50. Other types with methods or a codec
// compare by their bytes. Distinct compares values by the same rules.
func KeyBy[K, T any](in Stream[T], f func(T) K) Keyed[K, T] {
	return Keyed[K, T]{in.t.keyBy(in.from, operator.KeyBy(f), f != nil)}
}

func (t *Topology) keyBy(from []edge, route *operator.Keying, has bool) grouped {
	g := grouped{t: declared(t, "KeyBy"), route: route}
	if !has {
		t.reject("", "KeyBy: its function is nil: give one")
	}
	for _, e := range from {
		if e.grouping != forward {
			t.reject(e.from.node.name, "KeyBy of a stream that Rebalance, Broadcast or Global has regrouped: remove one of the two")
		}
		e.grouping, e.key = keyed, route
		g.from = append(g.from, e)
	}
	return g
}
