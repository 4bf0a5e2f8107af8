package metrics

import (
	"encoding/json"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/msgid"
)

// A task's record keeps its form in heartbeats, in --json and in metrics. The files in testdata
// hold a task with a different value in each field, and one with none, as the code wrote them
// before it had package status. They are never written anew: a new figure may only add to them.
func TestRecordKeepsItsForms(t *testing.T) {
	for _, name := range []string{"full", "empty"} {
		t.Run(name, func(t *testing.T) {
			golden := func(form string) []byte {
				text, err := os.ReadFile(filepath.Join("testdata", name+"."+form))
				if err != nil {
					t.Fatal(err)
				}
				return text
			}
			w := workerOf("aaaaaaaa", 1, []msgid.Alias{count0})
			if err := json.Unmarshal(golden("heartbeat.json"), &w.Heartbeat.Tasks); err != nil {
				t.Fatal(err)
			}
			keepsFields(t, "heartbeat", w.Heartbeat.Tasks, golden("heartbeat.json"))

			d := &cluster.Description{Workers: []cluster.WorkerStatus{w}}
			d.Record.Spec.Operators = []cluster.Operator{{Name: "count", Parallel: 1}}
			keepsFields(t, "describe --json", view.OfDescription(d).Tasks, golden("describe.json"))

			scrape := httptest.NewRecorder()
			handler := Handler(Supervisor(func() Host { return Host{Workers: d.Workers} }), nil)
			handler.ServeHTTP(scrape, httptest.NewRequest("GET", "/metrics", nil))
			for line := range strings.Lines(string(golden("metrics.txt"))) {
				if strings.HasPrefix(line, "askback_task_problem_seconds") { // it grows with the clock
					line = line[:strings.LastIndex(line, " ")]
				}
				if !strings.Contains(scrape.Body.String(), line) {
					t.Errorf("the metrics lack %s", line)
				}
			}
		})
	}
}

// keepsFields compares the JSON of a list of one task with each field of the golden one.
func keepsFields(t *testing.T, form string, tasks any, golden []byte) {
	t.Helper()
	text, err := json.Marshal(tasks)
	if err != nil {
		t.Fatal(err)
	}
	var got, want [1]map[string]any
	if json.Unmarshal(text, &got) != nil || json.Unmarshal(golden, &want) != nil {
		t.Fatalf("%s: %s or %s is no list of objects", form, text, golden)
	}
	for field, value := range want[0] {
		if !reflect.DeepEqual(got[0][field], value) {
			t.Errorf("%s: %s is %v, want %v", form, field, got[0][field], value)
		}
	}
}
