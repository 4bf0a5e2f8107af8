package inflight

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/topology"
)

// A Route is a link with the flights that it takes.
type Route struct {
	*Link
	Flights []savepoint.Flight
	Unsure  bool // see Cargo.Deal
	Pins    bool // each tuple goes to the task that it has waited for
	tuples  int64
	filters map[string][]*operator.Step // by the ID of a flight; see filtersOf
}

// staged reports whether some of the tuples had come further than others.
func (x *Route) staged() bool {
	return slices.ContainsFunc(x.Flights, func(f savepoint.Flight) bool {
		return slices.ContainsFunc(x.Flights, func(g savepoint.Flight) bool { return f.Tuples > 0 && g.Tuples > 0 && f.To != g.To })
	})
}

// A routing is one call of Graph.Routes.
type routing struct {
	*Graph
	was     *savepoint.Manifest
	choices savepoint.Choices
	routes  []*Route
	changes savepoint.Changes

	// keepsKeys has the tuples in flight to an HTTP sink keep their idempotency keys despite --write-again, which each
	// start of such a sink from a file needs. That is given up only where the plan does not allow it.
	keepsKeys bool
}

// Routes returns where the tuples in flight go, and what the user is told of them. Channels come
// first, and then calls against the stream: a tuple that was further stays ahead.
func (g *Graph) Routes(was *savepoint.Manifest, choices savepoint.Choices) ([]*Route, savepoint.Changes) {
	var r *routing
	for _, keepsKeys := range []bool{true, false} {
		r = &routing{Graph: g, was: was, choices: choices, keepsKeys: keepsKeys}
		for _, f := range was.Flights {
			r.add(f)
		}
		if r.checkOrder(); r.changes.Err() == nil {
			break
		}
	}
	rank := func(x *Route) int {
		if x.Edge != nil {
			return len(g.tasks)
		}
		return slices.Index(g.steps[x.Sender], x.To)
	}
	slices.SortStableFunc(r.routes, func(a, b *Route) int { return cmp.Compare(rank(b), rank(a)) })
	return r.routes, r.changes
}

func (r *routing) note(step string, a savepoint.Action, format string, args ...any) {
	c := savepoint.Change{Step: step, Action: a, Detail: fmt.Sprintf(format, args...)}
	if a == savepoint.Kept && c.Detail != writtenAgain || !slices.Contains(r.changes, c) {
		r.changes = append(r.changes, c)
	}
}

// now returns the name that a step has in the next plan.
func (r *routing) now(step string) string {
	if owner, combines := strings.CutSuffix(step, savepoint.CombineSuffix); combines && r.choices.Rename[owner] != "" {
		return r.choices.Rename[owner] + savepoint.CombineSuffix
	}
	return cmp.Or(r.choices.Rename[step], step)
}

// rescaleLater is the remedy where tuples in flight tie a step to its number of tasks.
const rescaleLater = "keep the number of tasks for this start, and rescale when the job runs"

func (r *routing) add(f savepoint.Flight) {
	for _, name := range f.Behind {
		old, tasks := r.was.Step(name), r.tasks[r.now(name)]
		if Uneven(r.was, name) && tasks != 0 && tasks != old.Tasks && r.choices.Was(r.now(name)) == name {
			r.note(r.now(name), savepoint.Refused, "its input is in flight, so its %d tasks may stand at different event times: %s", old.Tasks, rescaleLater)
		}
	}
	r.noteAway(&f)
	for _, l := range r.find(&f) {
		r.take(f, l)
	}
}

// take gives a flight to a link, which may be nil.
func (r *routing) take(f savepoint.Flight, l *Link) {
	count := fmt.Sprintf("%d tuples in flight from %s", f.Tuples, f.From)
	if f.Tuples == 1 {
		count = "1 tuple in flight from " + f.From
	}
	why := r.misfit(&f, l)
	if why == "" && f.Tuples > 0 && l.closed { // a tuple that the sink refused could be neither skipped nor saved again
		why = "the sink is fused with its source, so they have nowhere to wait: run without Fuse until they are written"
	}
	if why == "" && f.Tuples > 0 && !r.unsure(&f) && !slices.Contains(r.choices.Drop, f.To+savepoint.FlightSuffix) {
		count += r.bypassed(&f, l)
	}
	switch drop := f.To + savepoint.FlightSuffix; {
	case f.Tuples == 0:
	case slices.Contains(r.choices.Drop, drop):
		r.note(f.To, savepoint.Dropped, "%s", count)
		f.Tuples = 0 // its watermarks still count
	case r.sendsAnew(f.From):
		r.note(f.To, savepoint.Kept, "%s: they are needless, since the mirror gets all rows anew", count)
		f.Tuples = 0
	case l == nil && r.rollsBack(&f):
		r.note(f.To, savepoint.Warning, "%s: the last upgrade has added the step, "+
			"so they pass it by like all input after this rollback", count)
	case why != "" && r.unsure(&f):
		r.note(f.To, savepoint.Refused, "%s: its output was down and may have some, so they must go straight to the sink: %s; or risk them twice with --write-again %s", count, why, r.now(f.To))
	case why != "":
		r.note(f.To, savepoint.Refused, "%s: %s; or give them up with --drop-state %s", count, why, drop)
	case len(lacking(l.Fields, f.Fields)) > 0 && len(l.Fields) > 1:
		r.note(l.To, savepoint.Kept, "%s, with zero for %s", count, strings.Join(lacking(l.Fields, f.Fields), ", "))
	case r.unsure(&f):
		r.note(l.To, savepoint.Kept, "%s, straight to the sink: its output was down, and it writes those that are not there", count)
	default:
		r.note(l.To, savepoint.Kept, "%s", count)
	}
	if why != "" {
		return
	}
	i := slices.IndexFunc(r.routes, func(x *Route) bool { return x.Link == l })
	if i < 0 {
		i, r.routes = len(r.routes), append(r.routes, &Route{Link: l, filters: map[string][]*operator.Step{}})
	}
	r.routes[i].filters[f.ID] = r.filtersOf(&f, l)
	r.routes[i].Unsure = r.routes[i].Unsure || r.unsure(&f)
	r.routes[i].Pins = r.routes[i].Pins || f.Tuples > 0 && r.pins(&f, l)
	r.routes[i].Flights, r.routes[i].tuples = append(r.routes[i].Flights, f), r.routes[i].tuples+f.Tuples
}

// sendsAnew reports whether a step will send its mirror the whole table, because it has lost its rows.
func (r *routing) sendsAnew(step string) bool {
	return slices.Contains(r.mirroring, r.now(step)) && slices.Contains(r.choices.Drop, step)
}

// rollsBack reports whether the last upgrade has added the whole branch of a flight, and the next plan has
// nothing in its place. The result is then as if the rollback had come before these tuples. That needs
// their sender to stay. A sink whose output was down may have some of them, so the user is asked.
func (r *routing) rollsBack(f *savepoint.Flight) bool {
	stays := func(step string) bool { return r.tasks[r.now(step)] > 0 }
	isNew := len(lacking(f.Branch, r.was.NewSteps)) == 0
	if !isNew || slices.ContainsFunc(f.Branch, stays) || !stays(f.From) || f.Unsure || len(f.Away) > 0 {
		return false
	}
	return !slices.ContainsFunc(r.after(r.now(f.From)), r.added)
}

// bypassed names, for the user, the new steps before a link: the filters that judge the tuples of a
// flight, and those that the tuples do not pass. It returns "" if there are none.
func (r *routing) bypassed(f *savepoint.Flight, l *Link) (text string) {
	var filters, steps []string
	for _, s := range r.filtersOf(f, l) {
		filters = append(filters, s.Name)
	}
	for _, in := range r.links {
		if s := in.To; r.added(s) && !strings.HasSuffix(s, savepoint.CombineSuffix) && slices.Contains(r.after(s), l.From) && !slices.Contains(steps, s) {
			steps = append(steps, s)
		}
	}
	if filters != nil {
		text = ", filtered by the new " + strings.Join(filters, ", ")
	}
	steps = lacking(steps, filters)
	if len(steps) > 0 {
		text += ", which do NOT pass the new " + strings.Join(steps, ", ")
	}
	return text
}

// added reports whether a step of the next plan is new.
func (r *routing) added(step string) bool { return r.was.Step(r.choices.Was(step)) == nil }

// find returns the links that take the place of a flight's: the one between the same steps; else
// those to steps that are put before the reader, or in its place; else one to the same port;
// else, if both steps are gone, the only one into all that is left of their branch; else nil.
func (r *routing) find(f *savepoint.Flight) []*Link {
	from, to := r.now(f.From), r.now(f.To)
	sameOutput := func(l *Link) bool { return l.From == from && l.Output == f.Output }
	samePort := func(l *Link) bool { return l.To == to && l.Of == f.Of && slices.Equal(l.Ports, f.Ports) }
	if same := r.where(func(l *Link) bool { return sameOutput(l) && samePort(l) }); len(same) > 0 {
		return same[:1]
	}
	if fresh := r.successors(f, r.where(sameOutput)); len(fresh) > 0 && !r.unsure(f) {
		return fresh
	}
	var left []string
	for _, s := range f.Branch {
		if r.tasks[r.now(s)] > 0 {
			left = append(left, r.now(s))
		}
	}
	if r.tasks[from]+r.tasks[to] == 0 && len(left) > 0 && len(lacking(left, r.after(left[0]))) == 0 && !r.unsure(f) {
		if into := r.where(func(l *Link) bool { return l.To == left[0] }); len(into) == 1 {
			return into
		}
	}
	return append(r.where(samePort), nil)[:1]
}

// successors returns those links of a flight's output that continue its branch. They must reach all
// that is left of that branch, and nothing that is only of the others, which have had the tuples.
func (r *routing) successors(f *savepoint.Flight, links []*Link) (all []*Link) {
	left := func(steps []string) (now []string) {
		for _, s := range steps {
			if slices.Contains(r.after(r.now(f.From)), r.now(s)) {
				now = append(now, r.now(s))
			}
		}
		return now
	}
	branch, others, to := left(f.Branch), left(f.Others), r.now(f.To)
	own, theirs := lacking(branch, left(f.Beside)), lacking(left(f.Beside), branch)
	for _, l := range links {
		after := r.after(l.To)
		reaches := func(steps ...string) bool { return len(lacking(steps, after)) < len(steps) }
		switch {
		case reaches(theirs...), slices.Contains(others, l.To), r.tasks[to] > 0 && !reaches(to):
		case reaches(own...), len(others) == len(f.Others) && !reaches(others...): // else it may stand for another reader
			all, branch = append(all, l), lacking(branch, after)
		}
	}
	if len(branch) > 0 {
		return nil
	}
	return all
}

// misfit returns why a link cannot take a flight, with the remedy; "" if it can.
func (r *routing) misfit(f *savepoint.Flight, l *Link) string {
	if l == nil {
		return fmt.Sprintf("no step takes them: keep the step and its inputs for this start, or name another with --rename-state %s=NEW", f.To)
	}
	added, gone := lacking(l.Fields, f.Fields), lacking(f.Fields, l.Fields)
	was := r.was.Step(f.To).Tasks
	senders := r.was.Step(f.From).Tasks
	switch {
	case l.Edge == nil && l.Call == nil:
		return "a bolt within a chain cannot take them: leave it an operator of its own for this start"
	case r.unsure(f) && !l.reachesAll():
		return "keep the kind of sink and its grouping for this start"
	case f.Combined != l.Combined || f.Combined && r.choices.Was(l.To) != f.To:
		return "what Combine emits fits only the step that it was made for: keep both as they were for this start"
	case (f.Pinned && was > 1 || l.chosen()) && (!f.Pinned || !l.Pinned || r.tasks[l.To] != was):
		return "each is for one of its tasks: keep the grouping, and " + rescaleLater
	case was*senders > 1 && r.feedsTime(l) && (r.tasks[l.To] != was || l.Sender.Parallel != senders || f.Spread && l.forwards()):
		return "they have no event time yet, and would be late behind those of another task: keep the steps as they were, and " + rescaleLater
	case len(added) > 0 && (!l.Typed || len(gone) > 0 && len(l.Fields)+len(f.Fields) > 2):
		return fmt.Sprintf("they have the fields %v, and step %q reads %v: keep their type for this start", f.Fields, l.To, l.Fields)
	}
	return ""
}

// pins returns Route.Pins. The channels come one after another, so a shuffle would take event time
// to the end of the first one. A choice of local targets cannot be recorded during an import.
func (r *routing) pins(f *savepoint.Flight, l *Link) bool {
	if l.Edge == nil {
		return false
	}
	dealt := l.dealt() && r.feedsTime(l)
	return l.Edge.Grouping == topology.LocalOrShuffle || (f.Pinned && l.Pinned || dealt) && r.was.Step(f.To).Tasks == r.tasks[l.To]
}

// lacking returns the names of one list that another lacks.
func lacking(names, from []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(from, name) })
}

// IsClock reports whether a table tells how far its step has closed windows and fired timers. A task
// imports the latest of all tasks, unless they are Uneven.
func IsClock(table string, scope savepoint.Scope) bool {
	return scope == savepoint.OfStep && slices.Contains([]string{"clock", "behind", "earliest", "process.time", "time"}, table)
}

// Uneven reports whether the tasks of a step stand at different event times. Each then keeps its
// own: by another's, the tuples that wait for it would be late.
func Uneven(m *savepoint.Manifest, step string) bool {
	s := m.Step(step)
	return s != nil && s.Tasks > 1 && slices.ContainsFunc(s.Tables, func(t savepoint.Table) bool { return IsClock(t.Name, t.Scope) }) &&
		slices.ContainsFunc(m.Flights, func(f savepoint.Flight) bool { return slices.Contains(f.Behind, step) })
}
