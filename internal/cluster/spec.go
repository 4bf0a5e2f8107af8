package cluster

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
)

// A Spec is a topology program's description of its topology.
type Spec struct {
	Name string `json:"name"`
	// Runtime is that of the program.
	Runtime string `json:"runtime,omitempty"`
	// Plan is topology.Plan.Version, with the strategy's extension. In a Record it is the version that frames carry: that of the
	// instance's first program.
	Plan uint64 `json:"plan,string"`
	// Versions are the program's own under all rules that it knows, the newest first. A stored record may have none.
	Versions []Version `json:"versions,omitempty"`
	// Layout is topology.Plan.Layout; 0: the version covers it.
	Layout    uint64     `json:"layout,string,omitempty"`
	Strategy  string     `json:"strategy"`
	Settings  Settings   `json:"settings"`
	FrameSize int        `json:"frame_size,omitempty"` // bytes; 0 is the default
	Operators []Operator `json:"operators"`            // in the order of the plan
	Points    Points     `json:"points,omitzero"`
	Edges     []Edge     `json:"edges"` // in the order in which the plan numbers their channels
	// Warnings are those of the plan.
	Warnings []string `json:"warnings,omitempty"`
	// Refusal is that of the plan. Such a program may only resume a waiting topology, which then stays inactive.
	Refusal string `json:"refusal,omitempty"`
	// Changes is what becomes of the state that the program was asked about; see Launch.State. No record keeps it.
	Changes savepoint.Changes `json:"changes,omitempty"`
}

// An Operator is one operator of a Spec.
type Operator struct {
	Name     string   `json:"name"`
	Spout    bool     `json:"spout,omitempty"`
	System   bool     `json:"system,omitempty"` // the strategy's, not the user's
	Parallel int      `json:"parallel"`         // number of tasks
	Streams  []Stream `json:"streams,omitempty"`
	CPU      int64    `json:"cpu,omitempty"`     // percent of a core for each task; 0 is undeclared
	Memory   int64    `json:"memory,omitempty"`  // bytes for each task; 0 is undeclared
	Log      bool     `json:"log,omitempty"`     // its tasks keep a log
	Standby  bool     `json:"standby,omitempty"` // each task is to have one
	Cache    int64    `json:"cache,omitempty"`   // bytes of memory for each task's state on disk; 0: it has none
	Display
}

// A Display is topology.Display.
type Display struct {
	Names    []string `json:"display_names,omitempty"`
	LagUnit  string   `json:"lag_unit,omitempty"`
	Internal bool     `json:"internal,omitempty"`
	FedBy    string   `json:"fed_by,omitempty"`
}

// Reserved returns the bytes of memory that a task, or its standby, takes of a supervisor.
func (o *Operator) Reserved() int64 { return max(o.Memory, o.Cache) }

// A Stream is one output stream of an operator.
type Stream struct {
	Name   string   `json:"name,omitempty"` // "" is the default stream
	Fields []string `json:"fields"`
}

// An Edge is one subscription. Its channels are numbered from First on: source by source, target by target.
type Edge struct {
	From     string `json:"from"`
	Stream   string `json:"stream,omitempty"`
	To       string `json:"to"`
	Grouping string `json:"grouping"` // in the words of package topology
	Targets  int    `json:"targets"`  // number of tasks of To that it can send to
	First    uint32 `json:"first"`

	// See the methods of topology.Edge.
	Routing   string `json:"routing,omitempty"`
	EndsOrder bool   `json:"ends_order,omitempty"`
}

// The groupings on which nimbus decides, in the words of package topology.
const (
	GroupingAll            = "all"
	GroupingLocalOrShuffle = "local or shuffle"
)

// Tasks returns all tasks in the order of the plan.
func (s *Spec) Tasks() (all []msgid.Alias) {
	for _, o := range s.Operators {
		for i := range o.Parallel {
			all = append(all, msgid.Alias{Operator: o.Name, Index: i})
		}
	}
	return all
}

// Operator returns the operator of that name, or nil.
func (s *Spec) Operator(name string) *Operator {
	for i := range s.Operators {
		if s.Operators[i].Name == name {
			return &s.Operators[i]
		}
	}
	return nil
}

// Parallelism returns the numbers of tasks by operator, with those of changed in place of its own.
func (s *Spec) Parallelism(changed map[string]int) map[string]int {
	all := map[string]int{}
	for _, o := range s.Operators {
		all[o.Name] = o.Parallel
	}
	maps.Copy(all, changed)
	return all
}

// maxTasks bounds the number of tasks of a Spec.
const maxTasks = 100_000

// maxVersions bounds Spec.Versions.
const maxVersions = 100

// Check returns an error that names the rule which an invalid Spec breaks.
func (s *Spec) Check() error {
	if err := CheckName("topology", s.Name, MaxName); err != nil {
		return err
	}
	if len(s.Operators) == 0 {
		return fmt.Errorf("topology %s has no operators", s.Name)
	}
	if len(s.Versions) > maxVersions {
		return fmt.Errorf("topology %s names %d versions of its plan: want at most %d", s.Name, len(s.Versions), maxVersions)
	}
	seen, tasks := map[string]int{}, 0
	for _, o := range s.Operators {
		if err := CheckName("operator", o.Name, msgid.MaxName); err != nil {
			return err
		}
		if tasks += o.Parallel; o.Parallel < 1 || tasks > maxTasks {
			return fmt.Errorf("operator %s has %d tasks: want at least 1, and at most %d in all", o.Name, o.Parallel, maxTasks)
		}
		if _, twice := seen[o.Name]; twice {
			return fmt.Errorf("operator %s is listed twice", o.Name)
		}
		if o.CPU < 0 || min(o.Memory, o.Cache) < 0 {
			return fmt.Errorf("operator %s needs %d %% of a core and %d bytes: want 0 or more", o.Name, o.CPU, cmp.Or(min(o.Cache, 0), o.Memory))
		}
		seen[o.Name] = o.Parallel
	}
	for _, e := range s.Edges {
		if seen[e.From] == 0 || e.Targets < 1 || e.Targets > seen[e.To] {
			return fmt.Errorf("the edge %s to %s joins tasks that do not exist", e.From, e.To)
		}
	}
	return nil
}

// CheckParallelism returns an error unless each of the numbers of tasks is valid.
func CheckParallelism(parallel map[string]int) error {
	for name, tasks := range parallel {
		if err := CheckName("operator", name, msgid.MaxName); err != nil {
			return err
		}
		if tasks < 1 || tasks > maxTasks {
			return fmt.Errorf("%d tasks of operator %s: want 1 to %d", tasks, name, maxTasks)
		}
	}
	return nil
}
