package sink

import (
	"slices"
	"testing"
)

// Of a killed plan, task 2 had seized its cell and task 1 had not.
func TestProbeLooksPastGaps(t *testing.T) {
	for name, l := range map[string]lineage{
		"again": {Pending: &Terms{Again: true}},
		"known": {Pending: new(Terms), Marks: map[int]string{2: "run 1: "}},
	} {
		r := Runtime{lineage: l}
		cells, err := r.Probe(func(cell int) (bool, error) { return cell != 2, nil })
		if err != nil || !slices.Equal(cells, []int{0, 1, 2}) {
			t.Errorf("%s: cells %v, %v", name, cells, err)
		}
	}
}
