package scenario

import (
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// Secret is the value of the secret "word", with which Cluster must be submitted.
const Secret = "sesame"

// Cluster is the topology that is submitted to a cluster. Each of its lines begins with Env.Word.
var Cluster = Scenario{
	Shape: "cluster", Strategy: strategy.Backtrack, Got: Published, Want: wantStamped(Secret),
	Build: func(e *Env) topology.Topology {
		t := stream.New("cluster")
		e.write(stream.Map(e.stampEvents(t, e.Word), "show", func(line string) string {
			if e.Stamped != nil {
				e.Stamped(line)
			}
			return line
		}))
		return t
	},
}

// Unfixed are scenarios without fixtures, by their names.
var Unfixed = map[string]Scenario{}

// OfDirectory returns the scenario that runs on a cluster with a directory of a name: the one of All
// or Unfixed that has this name, or else Cluster.
func OfDirectory(name string) Scenario {
	if s, err := Named(name); err == nil {
		return s
	}
	if s, ok := Unfixed[name]; ok {
		return s
	}
	return Cluster
}
