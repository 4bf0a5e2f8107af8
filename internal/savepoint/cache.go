package savepoint

import (
	"slices"

	"github.com/askback/askback/internal/codec/shape"
)

// withoutStaleCaches returns the choices with each step dropped whose rows the job can get again,
// if they may not fit its new type.
func (c Choices) withoutStaleCaches(was *Manifest, now []Declared) Choices {
	for i := range now {
		s := &now[i]
		old := was.Step(c.Was(s.Name))
		if s.Settings.Cache && old != nil && old.Settings.Kind == s.Settings.Kind && !s.takesAll(old) {
			c.Drop = append(slices.Clip(c.Drop), old.Name)
		}
	}
	return c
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
		if fit != nil && len(fit.Misfits)+len(fit.Narrowed) > 0 {
			return false
		}
	}
	return true
}
