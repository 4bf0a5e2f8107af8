package savepoint

import "fmt"

// Compare returns what becomes of the state that was, if the steps of now begin from it.
func Compare(was, now *Manifest, choices Choices) (all Changes) {
	claimed := map[string]bool{}
	for _, s := range now.Steps {
		old := was.Step(choices.Was(s.Name))
		switch {
		case old == nil:
			all = append(all, Change{s.Name, Added, ""})
			continue
		case old.Name != s.Name:
			all = append(all, Change{s.Name, Renamed, "from " + old.Name})
		case old.Tasks != s.Tasks:
			all = append(all, Change{s.Name, Rescaled, fmt.Sprintf("%d -> %d tasks", old.Tasks, s.Tasks)})
		case len(old.Tables) > 0:
			all = append(all, Change{s.Name, Kept, ""})
		}
		claimed[old.Name] = true
	}
	for _, s := range was.Steps {
		switch {
		case claimed[s.Name]:
		case len(s.Tables) == 0:
			all = append(all, Change{s.Name, Removed, ""})
		case choices.Was(s.Name) == "":
			all = append(all, Change{s.Name, Dropped, ""})
		default:
			all = append(all, Change{s.Name, Refused, "no step takes its state: give it up with --drop-state " + s.Name})
		}
	}
	return all
}
