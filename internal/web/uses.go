package web

import (
	"slices"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/status/activity"
)

// A use is a part of a bar that shows what tasks do with their time.
type use struct {
	Kind     activity.Kind // the name of a style
	X, Width float64
}

// usesOf returns the bar of activities, of a width, and its text. Work comes first and idleness last.
func usesOf(all []view.Activity, width float64) (bar []use, text string) {
	uses, x := view.Uses(all), 0.0
	others := slices.DeleteFunc(slices.Clone(activity.Kinds), func(k activity.Kind) bool { return k == activity.Idle })
	for _, kind := range append(others, activity.Idle) {
		for i := range uses {
			if w := width * uses[i].Share; uses[i].Kind == kind && w > 0 {
				bar = append(bar, use{kind, x, min(w, width-x)}) // rounded, they may be more than the whole
				x += w
			}
		}
	}
	return bar, activity.Text(uses)
}
