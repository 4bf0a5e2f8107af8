package cluster

import (
	"flag"
	"testing"

	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/testkit/surface"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

// A cluster is upgraded one process at a time, and a submitted program keeps its Askback for as
// long as it runs. So older processes read all of this, and write it.
func TestSurface(t *testing.T) {
	l := surface.New(t)
	for name, message := range map[string]any{
		"record": Record{}, "host": Host{}, "spec": Spec{}, "event": Event{}, "error": RequestError{},
		"launch": Launch{}, "assignment": Assignment{},
		"heartbeat": Heartbeat{}, "host heartbeat": HostHeartbeat{}, "channels": []Channel{},

		"request by name":   NameRequest{},
		"request describe":  DescribeRequest{},
		"request submit":    SubmitRequest{},
		"request kill":      KillRequest{},
		"request rebalance": RebalanceRequest{},
		"request restart":   RestartRequest{},
		"request skip":      SkipRequest{},
		"request level":     LevelRequest{},
		"request task-log":  TaskLogRequest{},
		"request mirror":    MirrorRequest{},
		"request logs":      LogsRequest{},
		"request crash":     TaskRequest{},
		"request spec":      SpecRequest{},
		"request rollback":  RollbackRequest{},
		"request scrub":     ScrubRequest{},
		"request restore":   RestoreRequest{},
		"request savepoint": SavepointRequest{},
		"request secret":    SecretRequest{},
		"request adopt":     AdoptRequest{},

		"request profile": ProfileRequest{}, "reply profile": ProfileReply{},
		"request state": StateRequest{},
		"request keys":  KeysRequest{}, "reply keys": KeysReply{},
		"request read-log": ReadLogRequest{}, "reply read-log": ReadLogReply{},
		"request programs": ProgramsRequest{}, "reply programs": ProgramsReply{},
		"request explain": ExplainRequest{}, "reply explain": ExplainReply{},
		"request read-savepoint": ReadSavepointRequest{}, "reply read-savepoint": ReadSavepointReply{},
		"request write-savepoint": WriteSavepointRequest{}, "reply write-savepoint": WriteSavepointReply{},
		"request end-savepoint":  EndSavepointRequest{},
		"request drop-savepoint": StoreName{},
		"request login":          LoginRequest{}, "reply login": LoginReply{},
		"request journal": JournalRequest{}, "reply journal": JournalReply{},
		"request offer": Offer{}, "reply offer": OfferReply{},
		"request drain-host": DrainHostRequest{}, "reply drain-host": DrainHostReply{},
		"reply list": ListReply{}, "reply describe": Description{}, "reply join": JoinReply{},
	} {
		l.JSON(name, message)
	}
	l.Covers(".")
	l.Covers("../status")
	l.Words(".")
	l.Add("word %q", Runtime)
	for _, step := range []HandoverStep{
		lifecycle.Preparing, lifecycle.Writing, lifecycle.Loading, lifecycle.Draining, lifecycle.Cutting, lifecycle.Storing, lifecycle.Starting,
	} {
		l.Add("word HandoverStep %q", step)
	}
	for _, decides := range []status.State{status.Finishing, status.Complete, status.Failed} {
		l.Add("word TaskState %q", decides)
	}
	l.Add("word StateKind %q", status.Anchored)
	for meaning, code := range map[string]int{
		"done": ExitDone, "failed": ExitError, "fenced": ExitFenced, "refused": ExitRefused,
	} {
		l.Add("exit worker: %s: %d", meaning, code)
	}
	l.Check()
}
