package savepoint

import (
	"slices"

	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/stored/meaning"
)

// withoutStaleCaches returns the choices with each step dropped whose rows the job can get again,
// if they may not fit its new type, or the program no longer has it.
func (c Choices) withoutStaleCaches(was *Manifest, now []Declared) Choices {
	taken := map[string]bool{}
	for i := range now {
		s := &now[i]
		taken[s.Name] = true
		old := was.Step(c.Was(s.Name))
		switch {
		case !s.cachesRows():
		case old == nil:
			c.unfilled = append(slices.Clip(c.unfilled), s.Name)
		case old.Settings.Kind == s.Settings.Kind && !s.takesAll(old):
			c.Drop = append(slices.Clip(c.Drop), old.Name)
		}
	}
	for i := range was.Steps {
		old := &was.Steps[i]
		chosen := c.Was(old.Name) != old.Name || slices.Contains(c.Keep, old.Name)
		if old.cachesRows() && !taken[old.Name] && !chosen {
			c.Drop = append(slices.Clip(c.Drop), old.Name)
		}
	}
	return c
}

func (s *Step) cachesRows() bool { return s.Cache && s.Role == "" }

// isMirror reports whether a sink brings its output up to date by itself, whatever it has missed.
func (s *Step) isMirror() bool { return s.Cache && s.Role == Sink }

// Recoverable reports whether a job loses and repeats nothing by the step if it goes back to an earlier state.
func (s *Step) Recoverable() bool {
	kind := s.Settings.Kind
	return s.Cache || s.Role == "" && (kind == "" || kind == meaning.Rounds || kind.Derived())
}

// takesAll reports whether all values of an old step fit, as far as that is known here.
func (s *Declared) takesAll(old *Step) bool {
	if s.Fit == nil {
		return true
	}
	for _, t := range old.Tables {
		form, known := shape.Parse(t.Form)
		if !known {
			continue
		}
		fit := s.Fit(t.Name, form.Tagged(t.Tags), func(string) bool { return false })
		if fit != nil && (fit.Followed || len(fit.Misfits)+len(fit.Narrowed) > 0) {
			return false
		}
	}
	return true
}
