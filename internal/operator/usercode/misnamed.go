package usercode

import (
	"reflect"
	"slices"
	"strings"
)

// openers are the names that Prepare and Open have elsewhere. A method so named that takes a bolt.Context is no helper,
// since only those two get one to pass on.
var openers = []string{"init", "initialize", "initialise", "setup", "start", "configure"}

// misnamed returns the name of a method that stands for one which a type lacks: it has exactly its signature, and
// nearly its name. It is "" if there is none. Any other name, such as Flush, is that of a helper.
func (r role) misnamed(t reflect.Type, want reflect.Method) string {
	opens := want.Name == "Prepare" || want.Name == "Open"
	if !opens && want.Name != "Tick" && want.Name != "Finish" {
		return ""
	}
	if _, hears := signature(t, "HandleWatermark"); hears && want.Name == "Tick" { // it has a time to pass on
		return ""
	}
	for m := range reflect.PointerTo(pointee(t)).Methods() {
		isForeign := slices.ContainsFunc(r.foreign, func(f foreign) bool { return f.name == m.Name })
		if has, _ := signature(t, m.Name); has != want.Type || isForeign || imported(pointee(t), m.Name) {
			continue
		}
		name := strings.ToLower(m.Name)
		name = strings.TrimPrefix(strings.TrimPrefix(name, "on"), "handle")
		if resembles(name, strings.ToLower(want.Name)) || opens && slices.Contains(openers, name) {
			return m.Name
		}
	}
	return ""
}

// resembles reports whether a name begins as the right one, and has at most one slip for three letters of that.
func resembles(name, right string) bool {
	return strings.HasPrefix(name, right[:1]) && within(name, right, len(right)/3)
}

// within reports whether a becomes b if so many letters are added, removed or replaced.
func within(a, b string, edits int) bool {
	switch {
	case a == "" || b == "":
		return len(a)+len(b) <= edits
	case a[0] == b[0]:
		return within(a[1:], b[1:], edits)
	case edits == 0:
		return false
	}
	return within(a[1:], b, edits-1) || within(a, b[1:], edits-1) || within(a[1:], b[1:], edits-1)
}
