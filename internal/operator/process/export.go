package process

import (
	"reflect"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// export declares tables whose keys are of a type. They are divided by key if all inputs come by keys
// of that type. Nothing shows that these are the same keys, unless the step has several tasks.
func (p *Task) export(keys reflect.Type, tables ...operator.Table) {
	for _, t := range tables {
		if slices.ContainsFunc(p.Ports, func(in Port) bool { return in.Key == nil || in.Key.Type != keys }) {
			t.Scope = operator.OfTask
		}
		p.x.Exports(t.After(p.begin)) // which converts what formats 1 and 2 stored
	}
}

// exportTime declares the step's times. A task imports the least watermark, and the greatest of the others.
func (p *Task) exportTime() {
	least := int64(timeline.End)
	p.x.Exports(p.x.Greatest("process.time", p.kept).After(p.begin), operator.Number("process.mark", func() int64 { return p.Mark }, func(mark int64) {
		least = min(least, mark)
		p.kept.Put("mark", least)
	}))
}
