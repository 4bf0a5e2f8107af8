package task_test

import (
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/task/demand"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
	"github.com/askback/askback/topology"
)

func demandOf(plan *topology.Plan) *demand.Demand { return demand.Of(plan, task.TableSteps(plan)) }

func same(n int64) int64 { return n }

// views returns a plan with the joins "left" and "right", which share the table "b". A stream step reads "counted".
func views() *topology.Plan {
	top := stream.New("views")
	log := table.Transactions(stream.From(top, "in", stream.Slice[int64](1)), "log", func(int64) bool { return true })
	base := func(name string) table.Table[int64] {
		return table.From(log, name, func(int64, *table.Editor[int64, int64]) error { return nil })
	}
	a, b, c := base("a"), base("b"), base("c")
	table.Changes(table.Join(a, b, same, same).Inner("left"), "left-changes")
	table.Changes(table.Join(c, b, same, same).Inner("right"), "right-changes")
	changes := table.Changes(base("d"), "counted")
	byRow := stream.KeyBy(changes, func(c table.Change[int64]) int64 { return c.Row })
	stream.Aggregate(byRow, "count", func(n *int, _ table.Change[int64]) { *n++ })
	return must.Get(top.Builder().Build())
}

func TestChangeRousesAllThatItsStepWaitsFor(t *testing.T) {
	plan := views()
	d := demandOf(plan)
	var woken []string
	for _, task := range plan.Tasks {
		d.Join(task, func() { woken = append(woken, task.Operator.Name) })
	}
	waiting := func(stamp time.Duration) (names []string) {
		for _, name := range []string{"a", "b", "c", "d", "left", "right", "left-changes", "counted"} {
			if d.Waits(plan.Operator(name).Tasks[0], int64(stamp)) {
				names = append(names, name)
			}
		}
		return names
	}
	always := []string{"d", "counted"}
	if got := waiting(time.Hour); !slices.Equal(got, always) {
		t.Errorf("without a change %v wait, want %v", got, always)
	}
	d.Changed(plan.Operator("left").Tasks[0], int64(time.Hour))
	if got, want := waiting(time.Hour), []string{"a", "b", "d", "left", "counted"}; !slices.Equal(got, want) {
		t.Errorf("after a change %v wait, want %v", got, want)
	}
	for _, name := range []string{"a", "b", "log-rounds"} {
		if !slices.Contains(woken, name) {
			t.Errorf("%s is not among the woken %v", name, woken)
		}
	}
	if got := waiting(2 * time.Hour); !slices.Equal(got, always) {
		t.Errorf("an hour later %v wait, want %v", got, always)
	}
}

func TestPlanWithoutTablesHasNoDemand(t *testing.T) {
	top := stream.New("stream")
	in := stream.From(top, "in", stream.Slice[int64](1))
	stream.Aggregate(stream.KeyBy(in, same), "count", func(n *int, _ int64) { *n++ })
	if demandOf(must.Get(top.Builder().Build())) != nil {
		t.Error("it has one")
	}
}
