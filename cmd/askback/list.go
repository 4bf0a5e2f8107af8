package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

func listCommand() *cobra.Command {
	var c clientFlags
	cmd := &cobra.Command{
		Use: "list", Short: "Show topologies and supervisors", GroupID: groupTopologies, Args: exactly(0),
		Long: `List shows all topologies, how many of their tasks are well, how many tuples they have lost (given to dead letters, or
dropped as the program declares), how many came after their window was closed (late), and the supervisors that have joined.
It names the certificates and credentials that expire within 30 days.`,
		RunE: c.running(func(ctx context.Context, s *session, _ []string) error {
			list, err := s.List(ctx)
			if err != nil {
				return err
			}
			return s.print(view.OfList(list), func() { writeList(s, list) })
		}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	c.bind(cmd)
	return cmd
}

func writeList(s *session, list *cluster.ListReply) {
	var rows [][]string
	for _, t := range list.Topologies {
		notes := []string{t.Reason, lostText(t.Lost)}
		if t.Shortage != "" {
			notes = append(notes, "short: "+t.Shortage)
		}
		if t.ReadyStandbys < t.Standbys {
			notes = append(notes, fmt.Sprintf("%d of %s ready", t.ReadyStandbys, numeral.Plural(t.Standbys, "standby")))
		}
		if t.Log.Full() {
			notes = append(notes, logText(t.Log))
		} else if t.Log.Single {
			notes = append(notes, cluster.SingleLog)
		}
		notes = slices.DeleteFunc(append(notes, problemText(t.Problems)), func(note string) bool { return note == "" })
		well := fmt.Sprintf("%d of %d", t.Healthy, t.Tasks)
		if t.Status == cluster.Completed {
			well = "all done"
		}
		sum := cluster.SumLost(t.Lost)
		rows = append(rows, []string{t.Name, string(t.Status), fmt.Sprint(t.Workers), well, numeral.Grouped(sum.Dead), numeral.Grouped(sum.Dropped), numeral.Grouped(sum.Late), ago(t.Submitted), strings.Join(notes, " · ")})
	}
	if len(rows) == 0 {
		fmt.Fprintln(s.out, "no topology runs; \"askback submit\" submits one")
	} else {
		s.table([]string{"TOPOLOGY", "STATUS", "WORKERS", "TASKS WELL", "DEAD", "DROPPED", "LATE", "SUBMITTED", ""}, rows)
	}
	rows = nil
	for _, h := range list.Hosts {
		if h.Host.Drained {
			h.State += ", drained"
		}
		rows = append(rows, []string{
			h.Host.Name, h.State, fmt.Sprintf("%d of %d", h.Used, h.Host.Slots), size(h.Host.Memory), ago(h.LastHeartbeat), strings.Join(h.Host.Tags, ","), otherBuild(h.Host.Build, list.Build),
		})
	}
	fmt.Fprintln(s.out)
	if len(rows) == 0 {
		fmt.Fprintln(s.out, "no supervisor has joined, so nothing can run; start one (see \"supervisor --help\")")
	} else {
		s.table([]string{"SUPERVISOR", "STATE", "SLOTS USED", "MEMORY", "HEARD", "TAGS", ""}, rows)
	}
	fmt.Fprintln(s.out)
	for _, text := range append(list.Store.Behind, list.Store.Full) {
		s.mention("%s", text)
	}
	for _, e := range list.Expiries {
		if now := time.Now(); e.Soon(now) {
			s.say("%s", e.Notice(now))
		}
	}
	s.say("nimbus %s leads, epoch %d · %v", list.Leader, list.Epoch, list.Build)
}

// otherBuild says that a program contains another Askback than nimbus; "" if it does not, or does not know.
func otherBuild(of, nimbus build.Build) string {
	if !of.Differs(nimbus) {
		return ""
	}
	return "built with " + of.String()
}

// problemText names the first problem and the number of the others; "" if there is none.
func problemText(all []health.Problem) string {
	switch len(all) {
	case 0:
		return ""
	case 1:
		return all[0].Text
	}
	return fmt.Sprintf("%s (and %s)", all[0].Text, numeral.Plural(len(all)-1, "other problem"))
}

// logText describes how full a task log is.
func logText(u cluster.LogUse) string {
	text := "task log: " + numeral.Bytes(u.Bytes)
	if u.Limit > 0 {
		text += " of " + size(u.Limit)
	}
	if u.Full() {
		text += ", FULL: its tasks wait for room, or soon will (askback task-log)"
	}
	if u.Single {
		text += "; " + cluster.SingleLog
	}
	return text
}

func describeCommand() *cobra.Command {
	o := &oneTopology{
		use: "describe NAME", short: "Show a topology's workers and tasks",
		long: `Describe shows the state of each worker and task of a topology: where it runs, its incarnation, how many tuples it has
consumed, emitted, replayed and lost, and on which channel it is blocked; and of each operator, for how much of the time its
tasks are busy, and what they wait for. Of a failed topology it shows the error: operator,
task, message id, tuple and cause. Of a completed one, which has no workers any more, it shows the counts of each operator.
It also lists the standbys with their lag, the last upgrades, rescales and savepoints,
and shows how far one has come that is under way.`,
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		d, err := s.Describe(ctx, args[0])
		if err != nil {
			return err
		}
		return s.print(view.OfDescription(d), func() { writeDescription(s, d) })
	}
	return o.command()
}

func writeDescription(s *session, d *cluster.Description) {
	r := &d.Record
	what := fmt.Sprintf("%s is %s since %s", r.Instance, r.Status, r.Since.Local().Format("2006-01-02 15:04:05"))
	if r.Status == cluster.Waiting { // Since is that of its former status
		what = fmt.Sprintf("%s is %s", r.Instance, r.Status)
	}
	if r.Reason != "" {
		what += ": " + r.Reason
	}
	s.say("%s", what)
	s.say("%s with strategy %s · durability %s · plan %s · program %.12s (%s)",
		numeral.Plural(len(r.Spec.Tasks()), "task"), r.Spec.Strategy, r.Durability, view.PlanID(r.Plan()), r.Artefact.SHA256, size(r.Artefact.Size))
	s.mention("secrets: %s", strings.Join(r.Secrets().Names(), ", "))
	s.mention("%s", view.DrainText(r))
	s.mention("%s", view.ParkedText(r))
	if text := view.HandoverText(r); text != "" {
		s.say("%s · for %s", text, span(time.Since(r.Handover.Since)))
	}
	writeFailure(s.out, "", r.Failure)
	s.offerSkip(r.Spec.Name, r.Failure)
	s.mention("%s", lostText(d.Lost))
	s.mention("short: %s", r.Shortage)
	view.WriteWarnings(s.out, r)
	if r.Move != "" {
		s.say("%s: tasks move when their standbys have caught up", r.Move)
	}
	for _, p := range d.Problems {
		label := "problem"
		if p.Kind.Warns() {
			label = "warning"
		}
		if p.Since.IsZero() { // such as a revoked signature
			s.say("%s: %s", label, p.Text)
			continue
		}
		s.say("%s: %s · for %s", label, p.Text, span(time.Since(p.Since)))
	}
	s.mention("submitted by %s", r.By)
	if r.Last != nil {
		s.say("last request: %s by %s, %s", r.Last.Verb, r.Last.By, ago(r.Last.At))
	}
	if d.Log != (cluster.LogUse{}) {
		s.say("%s", logText(d.Log))
	}
	for _, b := range programBuilds(d) {
		text := "program built with Askback " + b.String()
		if b.Differs(d.Build) {
			text += "; nimbus is " + d.Build.String()
		}
		s.say("%s", text)
	}
	writeHandovers(s, r)
	if r.Status == cluster.Completed {
		writeTotals(s, d)
		return
	}
	var workers, tasks [][]string
	for _, w := range d.Workers {
		workers = append(workers, workerRow(&w))
		tasks = append(tasks, taskRows(&w)...)
	}
	slices.SortFunc(tasks, func(a, b []string) int {
		x, _ := msgid.ParseAlias(a[0])
		y, _ := msgid.ParseAlias(b[0])
		return x.Compare(y)
	})
	fmt.Fprintln(s.out)
	s.table([]string{"WORKER", "STATE", "HEARD", "PID", "TASKS", "MEMORY", "RESTARTS", "LIMITS", ""}, workers)
	writeActivities(s, d)
	fmt.Fprintln(s.out)
	s.table([]string{"TASK", "WORKER", "STATE", "INCARNATION", "CONSUMED", "EMITTED", "MISSED*", "REPLAYED*", "DEAD", "DROPPED", "LATE", "RETAINED", ""}, tasks)
	if len(tasks) > 0 {
		s.say("* by the present process of the worker; the other counts are of all incarnations, each tuple once")
	}
	writeStandbys(s, view.Standbys(d))
}

// writeStandbys prints the standbys of a topology, if it has or lacks any.
func writeStandbys(s *session, all []view.Standby) {
	var rows [][]string
	for _, b := range all {
		lag := ""
		if b.Reports() {
			lag = fmt.Sprintf("%.2f s", b.LagSeconds)
		}
		if b.Incoming && b.Reason == "" {
			b.Reason = "the task will move here"
		}
		rows = append(rows, []string{b.Task.String(), b.Worker, b.State, lag, size(b.BehindBytes), size(int64(b.StateBytes)), b.Reason})
	}
	s.section([]string{"STANDBY OF", "WORKER", "STATE", "LAG", "TO READ", "MEMORY", ""}, rows)
}

// programBuilds returns with which Askback the program of the workers was built: with several while they get another program.
func programBuilds(d *cluster.Description) (all []build.Build) {
	for _, w := range d.Workers {
		if w.Heartbeat != nil && w.Heartbeat.Build != (build.Build{}) && !slices.Contains(all, w.Heartbeat.Build) {
			all = append(all, w.Heartbeat.Build)
		}
	}
	return all
}

// writeActivities prints what the tasks of each operator do with their time.
func writeActivities(s *session, d *cluster.Description) {
	uses := view.Activities(d.Workers)
	var rows [][]string
	for _, o := range d.Record.Spec.Operators {
		rows = append(rows, []string{o.Name, fmt.Sprint(o.Parallel), activity.Text(uses[o.Name])})
	}
	s.section([]string{"OPERATOR", "TASKS", "TIME OF ITS TASKS, IN THE LAST SECONDS"}, rows)
}

// writeTotals prints the counts of a topology that is complete: it has no workers any more.
func writeTotals(s *session, d *cluster.Description) {
	var rows [][]string
	for _, o := range view.OfDescription(d).Topology.Operators {
		row := []string{o.Name, o.Kind, fmt.Sprint(o.Tasks), "", "", "", "", ""}
		for i, n := range []*uint64{o.ConsumedTuples, o.EmittedTuples, o.DeadTuples, o.DroppedTuples, o.LateTuples} {
			if n != nil {
				row[3+i] = numeral.Grouped(*n)
			}
		}
		rows = append(rows, row)
	}
	s.section([]string{"OPERATOR", "KIND", "TASKS", "CONSUMED", "EMITTED", "DEAD", "DROPPED", "LATE"}, rows)
}

func place(s cluster.WorkerSlot) string { return fmt.Sprintf("%s/%d", s.Supervisor, s.Number) }

func workerRow(w *cluster.WorkerStatus) []string {
	row := []string{place(w.Slot), w.State, ago(w.LastHeartbeat), "", fmt.Sprint(len(w.Tasks)), "", "", "", ""}
	if p := w.Process; p != nil {
		row[3], row[6], row[7], row[8] = number(p.PID), fmt.Sprint(p.Restarts), p.Limits, p.Error
	}
	if b := w.Heartbeat; b != nil {
		row[3], row[5] = number(b.PID), size(b.Memory)
	}
	return row
}

// taskRows are the rows of a worker's tasks. Tasks without a heartbeat are unknown.
func taskRows(w *cluster.WorkerStatus) (rows [][]string) {
	statuses := map[msgid.Alias]*status.Task{}
	for _, t := range cluster.Reported(*w) {
		statuses[t.Alias] = t
	}
	for _, alias := range w.Tasks {
		t := statuses[alias]
		if t == nil {
			rows = append(rows, []string{alias.String(), place(w.Slot), "unknown", "", "", "", "", "", "", "", "", "", "no heartbeat yet"})
			continue
		}
		c := &t.Counters
		rows = append(rows, []string{
			alias.String(), place(w.Slot), string(t.State), fmt.Sprint(t.Incarnation), numeral.Grouped(t.Consumed), numeral.Grouped(t.Emitted),
			numeral.Grouped(c.Missed), numeral.Grouped(c.Replayed), numeral.Grouped(t.Dead), numeral.Grouped(t.Dropped), numeral.Grouped(t.Late), size(int64(t.Retained)), taskNote(t),
		})
	}
	return rows
}

func taskNote(t *status.Task) string {
	var notes []string
	if t.Total > 0 {
		notes = append(notes, fmt.Sprintf("%.0f %% read", 100*float64(t.Done)/float64(t.Total)))
	}
	if t.OpenWindows > 0 {
		notes = append(notes, "open windows: "+numeral.Grouped(t.OpenWindows))
	}
	if t.StateDiskBytes > 0 {
		notes = append(notes, size(t.StateDiskBytes)+" of state on disk")
	} else if t.StateOnDisk {
		notes = append(notes, "state on disk")
	}
	if t.StateStoredBytes > 0 {
		notes = append(notes, size(t.StateStoredBytes)+" of state in the log")
	}
	if t.Lag != nil {
		notes = append(notes, numeral.Grouped(*t.Lag)+" behind its input")
	}
	switch {
	case t.Problem != nil:
		notes = append(notes, t.Problem.Text)
	case t.Blocked != "":
		notes = append(notes, "no credit on "+t.Blocked)
	}
	if t.LogError != "" {
		notes = append(notes, "CHECKPOINT_FAILING: "+t.LogError)
	}
	if t.Error != "" {
		notes = append(notes, "failed last by: "+t.Error)
	}
	return strings.Join(notes, " · ")
}

// lostText names the operators that have lost tuples, and those that had late or unmatched ones; "" if none has.
func lostText(all []cluster.LostTuples) string {
	var lost, late, unmatched, texts []string
	for _, l := range all {
		if l.Dead+l.Dropped > 0 {
			lost = append(lost, fmt.Sprintf("%s %s dead and %s dropped", l.Operator, numeral.Grouped(l.Dead), numeral.Grouped(l.Dropped)))
		}
		if l.Late > 0 {
			late = append(late, fmt.Sprintf("%s %s, %s", l.Operator, numeral.Grouped(l.Late), lateText(l.Late, l.DroppedLate)))
		}
		if l.Unmatched > 0 {
			unmatched = append(unmatched, l.Operator+" "+numeral.Grouped(l.Unmatched))
		}
	}
	if len(lost) > 0 {
		texts = append(texts, "lost tuples: "+strings.Join(lost, ", "))
	}
	if len(late) > 0 {
		texts = append(texts, "late tuples: "+strings.Join(late, "; "))
	}
	if len(unmatched) > 0 {
		texts = append(texts, "tuples that found no row: "+strings.Join(unmatched, ", "))
	}
	return strings.Join(texts, " · ")
}

// lateText says what became of late tuples.
func lateText(late, dropped uint64) string {
	switch dropped {
	case 0:
		return "none dropped"
	case late:
		return "all dropped"
	}
	return numeral.Grouped(dropped) + " dropped"
}

// writeFailure prints the error of a task that has failed for good.
func writeFailure(w io.Writer, indent string, f *status.Failure) {
	if f == nil {
		return
	}
	line := func(label, text string) {
		if text != "" {
			fmt.Fprintf(w, "%s%-9s %s\n", indent, label, printable(text))
		}
	}
	line("operator", f.Task.Operator)
	line("step", f.Step)
	line("task", f.Task.String())
	line("message", f.MessageID)
	line("tuple", f.Tuple)
	for i, text := range strings.Split(strings.TrimSpace(f.Cause), "\n") {
		line(map[bool]string{true: "cause"}[i == 0], text)
	}
}
