package cluster

import "github.com/askback/askback/msgid"

// FewTasks is a number whose messages one NATS server carries with ease. Those of more are bundled,
// and spread over all servers.
const FewTasks = 16

// Bundled returns the tasks of each worker, if these are to bundle their messages; else nil. Only
// backtrack puts messages that have overtaken each other back in order.
func (r *Record) Bundled() [][]msgid.Alias {
	var workers [][]msgid.Alias
	tasks := 0
	for i := range r.Placement {
		if own := r.Placement[i].Tasks; len(own) > 0 {
			workers, tasks = append(workers, own), tasks+len(own)
		}
	}
	if tasks <= FewTasks || len(workers) < 2 || r.Spec.Strategy != "backtrack" {
		return nil
	}
	return workers
}
