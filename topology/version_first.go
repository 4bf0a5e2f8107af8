package topology

import "github.com/askback/askback/internal/stored/upgrade"

// firstText returns the text whose hash named the plan in format 1.
func firstText(p *Plan) string {
	var operators []upgrade.Operator
	for _, o := range p.Operators {
		was := upgrade.Operator{
			Name: o.Name, Spout: o.Spout != nil, OnDisk: o.Disk != nil, CloseIdle: o.CloseIdle,
			Parallel: o.Parallel, Pessimism: int(o.Pessimism), Tick: o.Tick, Semantics: o.Semantics,
		}
		if o.typed != nil {
			was.Semantics = upgrade.Semantics(o.typed.Steps)
		}
		for _, s := range o.Streams {
			was.Streams = append(was.Streams, upgrade.Stream{Name: s.Name, Fields: s.Fields.Names()})
		}
		for _, e := range o.Inputs {
			was.Inputs = append(was.Inputs, upgrade.Input{
				From: e.From.Name, Stream: e.Stream.Name, Grouping: int(e.Grouping), Fields: e.Fields, Name: e.Name,
			})
		}
		operators = append(operators, was)
	}
	return upgrade.PlanText(p.Name, operators)
}
