package shape

import (
	"cmp"
	"slices"
)

// A field that is renamed gets its old name as a tag. Values are stored under the new name, so only
// the stored tags tell a rollback, or two fields that swap their names, which field is which.

// each yields all fields within a shape, in the order of its text.
func (s *Shape) each(yield func(*Field)) {
	if s == nil {
		return
	}
	s.Key.each(yield)
	s.Elem.each(yield)
	for i := range s.Fields {
		yield(&s.Fields[i])
		s.Fields[i].each(yield)
	}
}

// Tags returns the tag of each field, or "". They are not in the form's text, which release 0.2 reads.
func (f Form) Tags() (all []string) {
	f.Shape.each(func(f *Field) { all = append(all, f.Tag) })
	return all
}

// Tagged gives a parsed form the result of Tags. Without that, fields are matched by their names.
func (f Form) Tagged(tags []string) Form {
	f.Shape.each(func(f *Field) {
		if len(tags) > 0 {
			f.Tag, tags = cmp.Or(tags[0], f.Name), tags[1:]
		}
	})
	return f
}

// places returns the index in now of each stored field, or -1; and how many have one. With byTag,
// fields that had the same name at first are matched before all others.
func places(was, now *Shape, byTag bool) (all []int, placed int) {
	all, found := slices.Repeat([]int{-1}, len(was.Fields)), make([]bool, len(now.Fields))
	match := func(same func(f, g *Field) bool) {
		for i := range was.Fields {
			for j := 0; all[i] < 0 && j < len(now.Fields); j++ {
				if !found[j] && same(&was.Fields[i], &now.Fields[j]) {
					all[i], found[j], placed = j, true, placed+1
				}
			}
		}
	}
	if byTag {
		sameTag := func(f, g *Field) bool {
			if f.Tag == "" { // no tags were stored, so the field may have its new name already
				return g.Tag == f.Name && !was.has(g.Name)
			}
			return f.Tag == cmp.Or(g.Tag, g.Name) && f.Tag != "-" && was.reuses(f) == now.reuses(g)
		}
		match(func(f, g *Field) bool { return f.Name == g.Name && sameTag(f, g) })
		match(sameTag)
	}
	match(func(f, g *Field) bool { return f.Name == g.Name })
	match(func(f, g *Field) bool { return slices.Contains(g.Aliases, f.Name) })
	return all, placed
}

// has reports whether a struct has a field of a name.
func (s *Shape) has(name string) bool {
	return slices.ContainsFunc(s.Fields, func(f Field) bool { return f.Name == name })
}

// reuses reports whether a field of a struct is a new one with the name that another field had first.
func (s *Shape) reuses(f *Field) bool {
	if f.Tag != "" && f.Tag != f.Name {
		return false
	}
	return slices.ContainsFunc(s.Fields, func(other Field) bool { return other.Tag == f.Name && other.Name != f.Name })
}
