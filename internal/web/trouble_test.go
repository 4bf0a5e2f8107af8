package web_test

import (
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// failedOnDisk is a topology with state on disk that has failed after an upgrade.
func failedOnDisk(d *cluster.Description) {
	t := &d.Workers[0].Heartbeat.Tasks[1]
	t.StateOnDisk, t.StateBytes, t.StateDiskBytes = true, 1<<20, 3<<30
	t.Steps = []status.StepState{{Step: t.Alias.Operator, Bytes: t.StateBytes}}
	d.Record.Status, d.Record.Previous = cluster.Failed, new(cluster.Previous)
	d.Record.Point = new(cluster.Point)
	d.Record.Point.At = d.Record.Submitted
	d.Record.Failure = &status.Failure{Task: t.Alias, MessageID: "lines.0>count.0#42", Tuple: "{word: x}", Cause: "too short", Skip: "count.0:42:9f3a1c07b2e4"}
}

func TestWaysOut(t *testing.T) {
	c, page := staged(t, failedOnDisk)
	defer http.DefaultClient.CloseIdleConnections()
	shows := func(answer *http.Response, want ...string) {
		t.Helper()
		defer answer.Body.Close()
		if got := must.Get(io.ReadAll(answer.Body)); !regexp.MustCompile("(?s)" + strings.Join(want, ".*")).Match(got) {
			t.Errorf("want %q in this order:\n%s", want, got)
		}
	}
	shows(must.Get(http.Get(page+"/topology/words?tab=state")), ">Savepoint<", ">Roll back<", "too short",
		"askback state words", "askback savepoint words", "askback upgrade words", "askback rollback words", "askback skip words count.0:42:",
		"askback restore words", "Look up a key", "3 GiB on disk")

	c.Answer("askback.api.operate.savepoint", &cluster.RequestError{Code: cluster.CodeConflict, Text: "not now"})
	shows(must.Get(http.PostForm(page+"/do/savepoint/words", nil)), "Refused", "not now")

	c.Handle("askback.api.operate.rollback", func(m *nats.Msg) {
		r := standin.Description().Record
		r.Handover = &cluster.Handover{Kind: cluster.ForRollback, Doing: "preparing"}
		_ = json.Unmarshal(m.Data, r.Handover) // the nonce
		_ = m.RespondMsg(standin.Reply(m, r))
	})
	shows(must.Get(http.PostForm(page+"/do/rollback/words", nil)), "<h1>words</h1>")
}

func TestRescaleIsNotRed(t *testing.T) {
	suite.System(t)
	browser := browsertest.Start(t)
	_, page := staged(t, failedOnDisk, func(d *cluster.Description) {
		d.Record.Handover = &cluster.Handover{Kind: cluster.ForRescale, Doing: "draining"}
	})
	tab := browser.Open(page + "/topology/words?tab=state")
	tab.Until(`new Set([".problems.back", ".failure"].map(s => getComputedStyle(document.querySelector(s)).borderLeftColor)).size === 2`)
	tab.Audit()
	tab.Shoot("trouble")
}
