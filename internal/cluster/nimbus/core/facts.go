package core

import "github.com/askback/askback/internal/cluster"

// compareFacts notes if a task of a heartbeat contradicts another task of its operator; see package facts.
func (t *topology) compareFacts(b *cluster.Heartbeat) {
	for i := range b.Tasks {
		t.facts.Add(b.Tasks[i].Alias, b.Tasks[i].Facts)
	}
}
