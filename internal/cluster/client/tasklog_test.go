package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/logfile"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/msgid"
)

// The log of a task is read page by page. When the entries that come next may have been purged, the copy of that task begins anew, so that it has no hole; what is written
// during the last pass does not count.
func TestCopyLog(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := standin.StartInProcess(t)
		d := standin.Description()
		d.Record.Spec.Strategy = "backtrack"
		s.Answer("askback.api.view.describe", d)
		log := map[string][]uint64{"split.0": {5, 6, 7, 8, 40}, "lines.0": {1, 2, 30}, "lines.0 1-a-1": {10, 11, 12}}
		asked := 0
		s.Handle("askback.api.operate.read-log", func(m *nats.Msg) {
			var q cluster.ReadLogRequest
			if err := json.Unmarshal(m.Data, &q); err != nil {
				t.Error(err)
			}
			if asked++; asked == 3 { // after the list of files and the first page of split.0
				log["split.0"] = []uint64{8, 40}
			}
			page := &cluster.ReadLogReply{Instance: d.Record.Instance}
			if q.Files && q.Task.String() == "lines.0" {
				page.Files = []string{"1-a-1"}
			}
			for _, pos := range log[strings.TrimSpace(q.Task.String()+" "+q.File)] {
				if page.More = len(page.Entries) == 2; page.More {
					break
				}
				if pos >= q.From {
					page.Entries = append(page.Entries, cluster.LogEntry{Pos: pos, Data: fmt.Append(nil, pos)})
				}
			}
			_ = m.RespondMsg(standin.Reply(m, page))
		})
		c := dial(t, s, nil)
		var file bytes.Buffer
		record, tasks, err := c.CopyLog(t.Context(), "words", msgid.Alias{Operator: "split"}, &file)
		if err != nil || record.Instance != d.Record.Instance {
			t.Fatalf("%+v, %v", record, err)
		}
		h, copied, err := logfile.Read(&file)
		if err != nil || h.Task != "split.0" || h.Plan != d.Record.Spec.Plan {
			t.Fatalf("%+v, %v", h, err)
		}
		for alias, want := range log {
			task, name, _ := strings.Cut(alias, " ")
			a, _ := msgid.ParseAlias(task)
			if id, ok := checkpoint.ParseFileID(name); ok {
				a = checkpoint.FileAlias(a, id)
			}
			got := copied.Entries(a)
			same := len(got) == len(want)
			for n := range got {
				same = same && uint64(got[n].Pos) == want[n] && string(got[n].Data) == fmt.Sprint(want[n])
			}
			if !same {
				t.Errorf("%s: %+v, want %d", alias, got, want)
			}
		}
		if want := 1 + d.Record.Spec.Operator("lines").Parallel; tasks != want {
			t.Errorf("the logs of %d tasks, want %d", tasks, want)
		}

		if _, _, err := c.CopyLog(t.Context(), "words", msgid.Alias{Operator: "split", Index: 99}, &file); err == nil || !strings.Contains(err.Error(), "no task split.99") {
			t.Errorf("an unknown task: %v", err)
		}
		barrier := d.Record.Spec
		barrier.Strategy = "barrier"
		if _, err := lineage(&barrier, msgid.Alias{Operator: "split"}); !errors.Is(err, ErrReplay) || !strings.Contains(err.Error(), "--strategy backtrack") {
			t.Errorf("another strategy: %v", err)
		}
	})
}
