package supervisor

import (
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/supervisor/core"
)

// defaultTaskMemory is the memory of a task without a demand, in a worker in which another has one.
const defaultTaskMemory = 64 << 20

// A need is the resources that a worker may use; 0 is no limit.
type need struct {
	Memory int64 `json:"memory,omitempty"` // bytes
	CPU    int64 `json:"cpu,omitempty"`    // percent of a core
	// Undeclared: no operator declares a demand of memory, so Memory is Config.WorkerMemory.
	Undeclared bool `json:"undeclared,omitempty"`
}

// need returns what the slot's worker may use.
func (m *workerManager) need(w *core.Desired) need { return needOf(w, m.cfg.WorkerMemory) }

// needOf adds up the needs of the tasks and standbys. Undeclared is the memory, in bytes, of a worker none of whose operators declares
// any; 0 or less is no limit.
func needOf(w *core.Desired, undeclared int64) (n need) {
	memory, cache, cpu := false, false, true
	for _, t := range w.Placement.Held() {
		o := w.Record.Spec.Operator(t.Operator)
		if o == nil {
			o = &cluster.Operator{}
		}
		if o.Memory > 0 {
			memory = true
			n.Memory += o.Reserved()
		} else {
			cache = cache || o.Cache > 0
			n.Memory += defaultTaskMemory + o.Cache
		}
		cpu = cpu && (o.CPU > 0 || o.System)
		n.CPU += o.CPU
	}
	if !memory && cache && undeclared > 0 && n.Memory > undeclared {
		memory = true // the default would not hold the caches
	}
	if !memory {
		n.Memory, n.Undeclared = max(undeclared, 0), undeclared > 0
	}
	if !cpu {
		n.CPU = 0
	}
	return n
}
