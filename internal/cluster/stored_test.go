package cluster

import (
	"testing"

	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/testkit/storedjson"
)

func TestStoredFieldsAreRead(t *testing.T) {
	storedjson.Check[Record](t, "testdata/stored/record.txt")
	storedjson.Check[Host](t, "testdata/stored/host.txt")
	storedjson.Check[Event](t, "testdata/stored/event.txt")
}

// Stored records and events contain these values.
func TestStoredWordsAreRead(t *testing.T) {
	checkWords(t, map[Status]string{
		Active:    "active",
		Inactive:  "inactive",
		Killing:   "killing",
		Completed: "completed",
		Failed:    "failed",
	})
	checkWords(t, map[Move]string{
		MoveRebalance: "rebalance",
		MoveDrainHost: "drain-host",
	})
	checkWords(t, map[HandoverKind]string{
		ForSavepoint: "savepoint",
		ForUpgrade:   "upgrade",
		ForRollback:  "rollback",
		ForRescale:   "rescale",
		ForStart:     "start",
		ForSecrets:   "rotation",
		ForPoint:     "restore point",
		ForRestore:   "restore",
		ForScrub:     "scrub",
	})
	checkWords(t, map[HandoverStep]string{
		Resuming:            "resuming",
		Restoring:           "restoring",
		lifecycle.Preparing: "preparing",
		lifecycle.Writing:   "writing",
		lifecycle.Loading:   "loading",
		lifecycle.Draining:  "draining",
		lifecycle.Cutting:   "cutting",
		lifecycle.Storing:   "storing",
		lifecycle.Starting:  "starting",
	})
	checkWords(t, map[EventKind]string{
		Submitted:       "submitted",
		StatusChanged:   "status",
		Assigned:        "assigned",
		WorkerStarted:   "worker-started",
		WorkerExited:    "worker-exited",
		WorkerAdopted:   "worker-adopted",
		WorkerFenced:    "worker-fenced",
		WorkerLost:      "worker-lost",
		HostJoined:      "host-joined",
		HostLost:        "host-lost",
		HostDrained:     "host-drained",
		LeaderChanged:   "leader",
		TaskFailed:      "task-failed",
		TaskUnhealthy:   "unhealthy",
		TaskHealthy:     "healthy",
		TaskStuck:       "task-stuck",
		TaskRecovered:   "recovered",
		Warning:         "warning",
		Refused:         "refused",
		Denied:          "denied",
		CheckpointError: "checkpoint-failing",
		StoreFull:       "store-full",
		StoreBehind:     "store-behind",
		ProgramsRemoved: "programs-removed",
		DataRead:        "read",
	})
	checkWords(t, map[status.StateKind]string{status.Anchored: "effects outside under the topology's name"})
}

func checkWords[W ~string](t *testing.T, stored map[W]string) {
	t.Helper()
	for word, want := range stored {
		if string(word) != want {
			t.Errorf("the stored %T %q has become %q: restore it, or migrate the stored data", word, want, word)
		}
	}
}
