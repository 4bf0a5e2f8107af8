package facts

import (
	"cmp"
	"fmt"

	"github.com/askback/askback/msgid"
)

// warnings has the text for each kind. The arguments are two tasks, and the fact's name.
var warnings = map[Kind]string{
	Unit: "field %[3]s gets bare values, and tasks %[1]v and %[2]v have read it in different units: " +
		"read it into a time.Time, a time.Duration or a decimal, which convert each",
}

// failures is the same for the kinds that fail the topology.
var failures = map[Kind]string{
	Files: "tasks %[1]v and %[2]v have listed different files, so files may be read twice or never: with the same " +
		"files on all hosts, and while none is added, renamed or removed, run the job anew, or give --drop-state " +
		"and the source's name; or use files.Read",
}

// mostSubjects bounds a Comparison, since a heartbeat is written by a user's program.
const mostSubjects = 4096

// A Comparison compares the facts of the tasks of one instance. The zero value knows none.
type Comparison struct {
	// Failure is why the topology cannot go on; "" if it can.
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
	task   msgid.Alias
	fact   Fact // its latest
	warned bool
}

// Add takes the facts of a task. It returns a warning for each that is the first of its subject to contradict another
// task. It passes over the kinds of later releases.
func (c *Comparison) Add(task msgid.Alias, all []Fact) (texts []string) {
	for _, f := range all {
		if text, fails := failures[f.Kind]; fails {
			if other := c.contradicted(task, f); other != nil {
				c.Failure = cmp.Or(c.Failure, task.Operator+": "+fmt.Sprintf(text, other.task, task))
			}
			continue
		}
		text, known := warnings[f.Kind]
		if !known {
			continue
		}
		if other := c.contradicted(task, f); other != nil {
			other.warned = true
			texts = append(texts, fmt.Sprintf(text, other.task, task, cmp.Or(f.Name, other.fact.Name)))
		}
	}
	return texts
}

// contradicted notes a fact. It returns the witness that differs, unless there has been a warning of that.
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
	case w.fact.Digest != f.Digest && !w.warned:
		return w
	}
	return nil
}
