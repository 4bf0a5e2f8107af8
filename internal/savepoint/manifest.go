package savepoint

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/upgrade"
	"github.com/askback/askback/msgid"
)

// A Manifest lists the steps of a savepoint, of a running topology, or of a program.
type Manifest struct {
	ID       string    `json:"id,omitempty"` // of the savepoint
	Topology string    `json:"topology"`     // bolt.Task.Topology of its tasks
	Job      string    `json:"job"`          // and bolt.Task.Job
	Created  time.Time `json:"created,omitzero"`
	// History is the same from one start, empty or from a file, through all restarts and upgrades. A
	// Schedule removes only files of the present one. "": Job.
	History string `json:"history,omitempty"`
	// Spent has the choices, as on a command line, that a local run had applied to this state.
	Spent []string `json:"spent,omitempty"`
	// Incarnation is the highest of its tasks.
	Incarnation msgid.Incarnation `json:"incarnation,omitempty"`
	Steps       []Step            `json:"steps"` // by name, also those without state
	// Flights are known only when the savepoint is complete.
	Flights []Flight `json:"flights,omitempty"`
	// FormerNames has the earlier names of each step that was renamed, the newest first.
	FormerNames map[string][]string `json:"former_names,omitempty"`
	// NewSteps has the steps that the last change of the job's steps has added. A rollback removes them again.
	NewSteps []string `json:"new_steps,omitempty"`
	// Additions has the fields and states that upgrades have added to each step, as Choices.Drop names
	// them after "step.".
	Additions map[string][]string `json:"additions,omitempty"`
}

// A Step describes the state of one step. An operator of package topology is one step.
type Step struct {
	Name     string       `json:"name"`
	Role     Role         `json:"role,omitempty"`
	Tasks    int          `json:"tasks"`
	Settings meaning.Step `json:"settings,omitzero"` // its kind, keys and windows
	Tables   []Table      `json:"tables,omitempty"`  // none: it keeps no state
	// Views are tables that a running task shows, and that no savepoint has.
	Views []Table `json:"-"`
	// Stuck is why the state of a sink cannot go to another plan, so that the user must drop it.
	Stuck string `json:"stuck,omitempty"`
	// Lasting is the name under which a sink keeps its positions outside; see Named.
	Lasting string `json:"lasting,omitempty"`
	// Connector is the package of such a sink's writer. It guides suggestions, and tells an HTTP sink; "": unknown.
	Connector string `json:"connector,omitempty"`
	// Leaves tells a user who gives such a sink up what it may leave behind; see Stager.
	Leaves string `json:"leaves,omitempty"`
	// Staged is set if the sink has not published all its records. Releases up to 0.4 leave it unset.
	Staged bool `json:"staged,omitempty"`
	// Cache marks a step whose state the job can do without: a source that copies its tables again, their rows,
	// those that a mirror was told, and a mirror that compares its target with the table.
	Cache bool `json:"cache,omitempty"`
	// Semantics stands for the Settings of an operator of package topology.
	Semantics string `json:"semantics,omitempty"`
	// Meaning tells what its state means beyond that.
	Meaning Meaning `json:"meaning,omitzero"`
	// Position tells it from a step with which it has exchanged its name.
	Position Position `json:"position,omitzero"`
	// Prepared has the time and chance that Prepare has got in each of its tasks, by index; see package task.
	Prepared map[int][]byte `json:"prepared,omitempty"`

	// Entries and Bytes count what its tasks have written, revisions too.
	Entries int64 `json:"entries,omitempty"`
	Bytes   int64 `json:"bytes,omitempty"`
	// Dead and Dropped count the tuples that it has given up.
	Dead    uint64 `json:"dead,omitempty"`
	Dropped uint64 `json:"dropped,omitempty"`
	// Finished reports that the input of a step has ended, and that it has emitted what it does then.
	Finished bool `json:"finished,omitempty"`
	// TimeEnded reports that all its input with event time has ended, so that it has closed all.
	TimeEnded bool `json:"time_ended,omitempty"`
	// DormantSince is when the step last ran, if the program no longer has it; see Remains.
	DormantSince time.Time `json:"dormant_since,omitzero"`
}

// A Role is where a step stands in its topology. That of a step in between is "".
type Role string

// The roles.
const (
	Source Role = "source"
	Sink   Role = "sink"
)

// A Table describes one part of a step's state.
type Table struct {
	Name  string `json:"name"`
	Scope Scope  `json:"scope"`
	Form  string `json:"form,omitempty"` // of its values, as in its entries: the text of a shape.Form, by which they can be printed
	// Tags tell which field of the form is which; see shape.Form.Tags.
	Tags []string `json:"tags,omitempty"`
	// Identity is how many of an entry's first notes, with its key, tell it from the others of the table.
	Identity int `json:"identity,omitempty"`
	// Key is the layout of the keys of a Process's state or timers. Other tables have those of the step's Settings.
	Key    string `json:"key,omitempty"`
	Timers bool   `json:"timers,omitempty"` // its values are the times of timers, in Unix nanoseconds
	// Use tells how user code has used it. By that a table OfTask may be divided after all.
	Use keyed.Use `json:"use,omitempty"`
	// Fields names the plain fields that the table Fields holds.
	Fields []string `json:"fields,omitempty"`
}

// Table returns the table of a name, or nil.
func (s *Step) Table(name string) *Table {
	if i := slices.IndexFunc(s.Tables, func(t Table) bool { return t.Name == name }); i >= 0 {
		return &s.Tables[i]
	}
	return nil
}

// Step returns the step of a name, or nil.
func (m *Manifest) Step(name string) *Step {
	if i, ok := m.find(name); ok {
		return &m.Steps[i]
	}
	return nil
}

func (m *Manifest) find(name string) (int, bool) {
	return slices.BinarySearchFunc(m.Steps, name, func(s Step, name string) int { return strings.Compare(s.Name, name) })
}

// Add adds the manifest of other tasks of the same topology.
func (m *Manifest) Add(other *Manifest) {
	m.ID, m.Topology, m.Job = other.ID, other.Topology, other.Job
	m.History, m.Spent = other.History, other.Spent
	m.Incarnation = max(m.Incarnation, other.Incarnation)
	if other.Created.After(m.Created) {
		m.Created = other.Created
	}
	m.addFlights(other.Flights)
	m.addAdditions(other.Additions)
	if other.FormerNames != nil { // one task has them all
		m.FormerNames = other.FormerNames
	}
	if other.NewSteps != nil { // the same
		m.NewSteps = other.NewSteps
	}
	for _, s := range other.Steps {
		i, known := m.find(s.Name)
		if !known {
			s.Stuck = upgrade.Stuck(s.Stuck)
			s.Tables, s.Prepared = slices.Clone(s.Tables), maps.Clone(s.Prepared)
			m.Steps = slices.Insert(m.Steps, i, s)
			continue
		}
		own := &m.Steps[i]
		own.Meaning.add(&s.Meaning)
		own.addPrepared(s.Prepared)
		own.Entries, own.Bytes = own.Entries+s.Entries, own.Bytes+s.Bytes
		own.Dead, own.Dropped, own.Finished = own.Dead+s.Dead, own.Dropped+s.Dropped, own.Finished || s.Finished
		own.TimeEnded, own.Staged = own.TimeEnded || s.TimeEnded, own.Staged || s.Staged
		for _, t := range s.Tables {
			same := own.Table(t.Name)
			if same == nil {
				own.Tables = append(own.Tables, t)
				continue
			}
			same.Use |= t.Use
			same.addFields(t.Fields)
			if t.Scope == OfTask { // one task has seen that it is
				same.Scope = OfTask
			}
		}
	}
}

func (s *Step) addPrepared(more map[int][]byte) {
	if len(more) > 0 && s.Prepared == nil {
		s.Prepared = map[int][]byte{}
	}
	maps.Copy(s.Prepared, more)
}

func (m *Manifest) addAdditions(more map[string][]string) {
	if len(more) > 0 && m.Additions == nil {
		m.Additions = map[string][]string{}
	}
	maps.Copy(m.Additions, more)
}
