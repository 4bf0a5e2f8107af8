package facts

import (
	"cmp"
	"fmt"

	"github.com/askback/askback/msgid"
)

// failures has the text for each kind. The arguments are two tasks, and the fact's name.
var failures = map[Kind]string{
	Unit: "field %[3]s gets bare values, and tasks %[1]v and %[2]v have read it in different units: " +
		"read it into a time.Time, a time.Duration or a decimal, which convert each",
	Files: "tasks %[1]v and %[2]v have listed different files, so files may be read twice or never: with the same " +
		"files on all hosts, and while none is added, renamed or removed, run the job anew, or give --drop-state " +
		"and the source's name; or use files.Read",
}

// mostSubjects bounds a Comparison, since a heartbeat is written by a user's program.
const mostSubjects = 4096

// A Comparison compares the facts of the tasks of one instance. The zero value knows none.
type Comparison struct {
	// Failure is why the topology cannot continue; "" if it can.
	Failure string

	first map[subject]*witness
}

type subject struct {
	operator string
	kind     Kind
	hash     uint64
}

// A witness is the first task that has stated a fact of a subject. It is kept when the task no longer states that.
type witness struct {
	task msgid.Alias
	fact Fact // its latest
}

// Add takes the facts of a task, and sets Failure if one contradicts another task. It passes over the kinds of later
// releases.
func (c *Comparison) Add(task msgid.Alias, all []Fact) {
	for _, f := range all {
		text, known := failures[f.Kind]
		if !known {
			continue
		}
		other := c.contradicted(task, f)
		if other != nil && c.Failure == "" {
			c.Failure = task.Operator + ": " + fmt.Sprintf(text, other.task, task, cmp.Or(f.Name, other.fact.Name))
		}
	}
}

// contradicted notes a fact. It returns the witness that differs, if there is one.
func (c *Comparison) contradicted(task msgid.Alias, f Fact) *witness {
	if c.first == nil {
		c.first = map[subject]*witness{}
	}
	of := subject{task.Operator, f.Kind, f.Subject}
	switch w := c.first[of]; {
	case w == nil:
		if len(c.first) < mostSubjects {
			c.first[of] = &witness{task: task, fact: f}
		}
	case w.task == task:
		if !f.Earlier || f.Digest != w.fact.Digest { // a restore does not make it older
			w.fact = f
		}
	case f.Earlier && w.fact.Earlier:
	case w.fact.Digest != f.Digest:
		return w
	}
	return nil
}
