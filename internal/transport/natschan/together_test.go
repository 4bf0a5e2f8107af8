package natschan

import (
	"fmt"
	"testing"
)

// Workers agree on a server however their lists are written, and topologies spread over all.
func TestPreferred(t *testing.T) {
	orders := map[string]bool{}
	for i := range 20 {
		one := Config{URL: "tls://a,tls://b,tls://c", Topology: fmt.Sprint("job", i)}
		other := Config{URL: "tls://c, tls://b, tls://a", Topology: one.Topology}
		if orders[one.preferred()] = true; one.preferred() != other.preferred() || len(one.preferred()) != len(one.URL) {
			t.Errorf("%s and %s", one.preferred(), other.preferred())
		}
	}
	if len(orders) != 3 {
		t.Errorf("the orders are %v", orders)
	}
}
