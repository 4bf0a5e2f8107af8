package web_test

import (
	"io"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/web"
)

// The tab of state shows the standbys of a cluster, and those that the tasks of a local run report.
func TestStandbys(t *testing.T) {
	for _, local := range []bool{false, true} {
		s := big(1)
		task := &s.topo.Workers[0].Heartbeat.Tasks[1]
		standby := status.Standby{Alias: task.Alias, Ready: true, Lag: 250 * time.Millisecond}
		want := []string{`id="standby-count.0`, "250 ms"}
		if local {
			task.Standby = &standby
		} else {
			s.topo.Standbys = []cluster.StandbyStatus{{Standby: standby, Worker: "b/7"}, {Why: "start a second supervisor"}}
			want = append(want, "<td>b/7</td>", "start a second supervisor")
		}
		server := httptest.NewServer(web.New(s))
		t.Cleanup(server.Close)
		answer, err := server.Client().Get(server.URL + "/topology/words?tab=state")
		if err != nil {
			t.Fatal(err)
		}
		page, _ := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		for _, text := range want {
			if !strings.Contains(string(page), text) {
				t.Errorf("local %v: no %q in\n%s", local, text, page)
			}
		}
	}
}
