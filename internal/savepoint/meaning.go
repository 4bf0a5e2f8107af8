package savepoint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/stored/meaning"
)

// A Meaning is what the types of a step's state do not tell. It is not in the plan's version.
// Releases 0.1 and 0.2 stored none, so a part that is missing matches anything.
type Meaning struct {
	// Aggregation names the library's aggregations, several for Both. One of the user's is "".
	Aggregation []string  `json:"aggregation,omitempty"`
	Inputs      []Input   `json:"inputs,omitempty"` // of a bolt or a join
	Samples     []Samples `json:"samples,omitempty"`
}

// An Input tells where a step's values come from. Of a bolt it also tells how they find their task.
type Input struct {
	From     string   `json:"from"`
	Grouping string   `json:"grouping,omitempty"` // "": a tuple may come to any task
	Fields   []string `json:"fields,omitempty"`   // of the stream
	By       []int    `json:"by,omitempty"`       // the indexes of those that it is grouped by
}

// Samples are a few values that have come to a keyed port. A function cannot be stored, but another
// one shows by giving them other keys.
type Samples struct {
	Port   int      `json:"port"`
	Form   string   `json:"form"` // see Table.Form
	Values []Sample `json:"values"`
}

// A Sample is a value, with the hash of its key.
type Sample struct {
	Value []byte `json:"value"`
	Hash  uint64 `json:"hash"`
	// Traits has a bit for each way in which the key may be unusual. Few functions change only for
	// keys that differ from all others in none.
	Traits uint32 `json:"traits,omitempty"`
}

// Each snapshot holds the samples, so they are small. Only a port's first one, and those with a trait
// that no other has, may take them beyond the lower limits.
const (
	mostSamples      = 8
	sampleBytes      = 1 << 10
	mostSamplesBytes = 8 << 10
)

// Wants reports whether there is room for a sample, and it would be of use.
func (s *Samples) Wants(v Sample) bool {
	size, unseen := len(v.Value), v.Traits
	for _, own := range s.Values {
		if own.Hash == v.Hash {
			return false
		}
		size, unseen = size+len(own.Value), unseen&^own.Traits
	}
	if len(s.Values) == 0 || unseen != 0 {
		return size <= mostSamplesBytes
	}
	return size <= sampleBytes && len(s.Values) < mostSamples
}

// Add adds the samples that it Wants. Copies of s stay as they are.
func (s *Samples) Add(more ...Sample) {
	for _, v := range more {
		if s.Wants(v) {
			s.Values = append(slices.Clip(s.Values), v)
		}
	}
}

// add adds the samples of another task.
func (m *Meaning) add(other *Meaning) {
	m.Samples = slices.Clone(m.Samples)
	for _, s := range other.Samples {
		if i := slices.IndexFunc(m.Samples, func(own Samples) bool { return own.Port == s.Port }); i >= 0 {
			m.Samples[i].Add(s.Values...)
		} else {
			m.Samples = append(m.Samples, s)
		}
	}
}

// A Verdict is what a step's key functions make of some Samples.
type Verdict uint8

// The verdicts.
const (
	SameKeys    Verdict = iota
	UnknownKeys         // the values have another type now, which may explain other keys
	OtherKeys
)

// compareMeaning notes why a step would misread state whose types fit.
func (c *comparison) compareMeaning(old *Step, s *Declared) {
	was, now := &old.Meaning, &s.Meaning
	known := func(a, b string) bool { return a == b || a == "" || b == "" }
	if len(was.Aggregation) == len(now.Aggregation) && !slices.EqualFunc(was.Aggregation, now.Aggregation, known) && !s.Unseen && !c.converts[s.Name] {
		c.misread(old, s, fmt.Sprintf("its aggregation was %s and is %s now, so open windows would mix the two", was.aggregation(), now.aggregation()))
	}
	if s.Settings.Kind == "" {
		c.compareGroupings(old, s)
	} else if a, b := was.Inputs, now.Inputs; len(a) == 2 && len(b) == 2 && a[0].From != a[1].From && a[0].From == c.Was(b[1].From) && a[1].From == c.Was(b[0].From) {
		c.misread(old, s, "its inputs have changed places, so the values that it holds would be on the wrong side")
	}
	c.compareKeys(old, s)
}

func (m *Meaning) aggregation() string {
	return strings.Join(slices.DeleteFunc(slices.Clone(m.Aggregation), func(name string) bool { return name == "" }), " and ")
}

// misread refuses a step's state for a reason, unless the user keeps it all the same.
func (c *comparison) misread(old *Step, s *Declared, reason string) {
	if slices.Contains(c.Keep, old.owner()) {
		c.note(s.owner(), Kept, "although %s", reason)
		return
	}
	c.note(s.owner(), Refused, "%s: declare the step as it was, accept that with --keep-state %s, or give its state up with --drop-state %[2]s", reason, old.owner())
}

// takes reports whether a step takes a table of some kind.
func (c *comparison) takes(old *Step, s *Declared, is func(*Table) bool) bool {
	return slices.ContainsFunc(old.Tables, func(t Table) bool {
		f, _ := c.fate(&s.Step, t)
		return f != givenUp && !t.isClock() && is(&t)
	})
}

// Rekeyed is the reason to refuse the state of a step whose samples have OtherKeys.
const Rekeyed = "its key function gives earlier values other keys than it did, so it would not find their state"

// RefusesKeys reports whether the change is a refusal for that reason.
func (c Change) RefusesKeys() bool {
	return c.Action == Refused && strings.HasPrefix(c.Detail, Rekeyed)
}

func (c *comparison) compareKeys(old *Step, s *Declared) {
	matters := c.takes(old, s, func(t *Table) bool {
		switch s.Settings.Kind {
		case meaning.Join, meaning.Enrich, meaning.Sort: // they compute the keys of the values that they hold
			return s.Tasks > 1
		case meaning.Process: // the keys of its inputs choose the task, and may be those of a state
			return s.Tasks > 1 || t.Scope == OfKey && slices.Contains(old.Settings.Keys, t.Key)
		}
		return true
	})
	if !matters || s.Keys == nil {
		return
	}
	for _, samples := range old.Meaning.Samples {
		switch v := s.Keys(samples); {
		case v == OtherKeys && len(s.Settings.Keys) >= len(old.Settings.Keys): // else their input may be gone
			c.misread(old, s, Rekeyed)
		case v != SameKeys: // The state moves, and leaves behind the samples that cannot be compared.
			c.note(s.owner(), Kept, "with another input")
		}
	}
}

// Regrouped describes the inputs of a bolt that have another grouping now.
func (m *Meaning) Regrouped(now *Meaning) (all []string) {
	for _, was := range m.Inputs {
		// If its source is gone, any new input may be the same under another name.
		heirs := slices.DeleteFunc(slices.Clone(now.Inputs), func(in Input) bool {
			return in.From != was.From && (now.reads(was.From) || m.reads(in.From))
		})
		if was.Grouping != "" && len(heirs) > 0 && !slices.ContainsFunc(heirs, was.routesAs) {
			all = append(all, fmt.Sprintf("the grouping of its input %s was %s and is %s now", was.From, was.grouping(), heirs[0].grouping()))
		}
	}
	return all
}

func (m *Meaning) reads(from string) bool {
	return slices.ContainsFunc(m.Inputs, func(in Input) bool { return in.From == from })
}

func (c *comparison) compareGroupings(old *Step, s *Declared) {
	if s.Tasks == 1 {
		return
	}
	for _, reason := range old.Meaning.Regrouped(&s.Meaning) {
		if c.takes(old, s, (*Table).isRaw) || c.takes(old, s, (*Table).isFields) {
			c.misread(old, s, reason+", so tuples would come to other tasks than their state")
		} else if c.takes(old, s, func(t *Table) bool { return t.Name == "Snapshot()" }) { // which need not go by key
			c.note(s.Name, Kept, "%s", reason)
		}
	}
}

// routesAs reports whether two groupings are the same. A field may have moved, or be renamed in its place.
func (in Input) routesAs(now Input) bool {
	return in.Grouping == now.Grouping && slices.EqualFunc(in.By, now.By, func(a, b int) bool {
		return in.field(a) == now.field(b) || a == b && !slices.Contains(now.Fields, in.field(a)) && !slices.Contains(in.Fields, now.field(b))
	})
}

func (in Input) field(i int) string {
	if uint(i) >= uint(len(in.Fields)) { // it comes from a file
		return ""
	}
	return in.Fields[i]
}

func (in Input) grouping() string {
	if in.Grouping == "" {
		return "a shuffle"
	}
	text := in.Grouping
	for _, i := range in.By {
		text += " " + in.field(i)
	}
	return fmt.Sprintf("%q", text)
}
