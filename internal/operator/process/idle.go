package process

import (
	"github.com/askback/askback/internal/operator/expiry"
	"github.com/askback/askback/internal/operator/timeline"
)

// noteTimer takes note of how far ahead the running call sets a timer, for end.
func (p *Task) noteTimer(at int64) {
	from := max(p.Call.At, p.Now)
	if from == timeline.Min || at-p.reach <= from || p.Call.Kind == expiry.AtUnknown && p.Ahead(at) {
		return
	}
	if p.reach = at - from; p.reach < 0 { // more than 292 years
		p.reach = timeline.Max
	}
	p.kept.Put("reach", p.reach)
}

// end implements operator.Part.End.
func (p *Task) end(limit int64) int64 {
	end := timeline.Min
	if p.kept == nil || limit <= timeline.Min {
		return end
	}
	p.begin()
	limit = max(limit, p.Now) // an earlier CloseIdle has believed that time
	for _, l := range p.holding {
		if last := l.hold.Last(limit); last != timeline.Min {
			end = max(end, last+1)
		}
	}
	for _, t := range p.timers {
		end = max(end, t.Last(limit, p.reach))
	}
	for _, l := range p.lifetimes {
		end = max(end, l.Last(limit))
	}
	return end
}

// settle implements operator.Part.Settle. The call of advance that follows is that of CloseIdle.
func (p *Task) settle(end int64) {
	if p.closing = true; p.Mark != timeline.Min {
		p.stamp(p.Mark)
	}
	for l, at := p.nextHeld(); l != nil && at < end && !p.x.Failed(); l, at = p.nextHeld() {
		p.run(at + 1)
	}
	p.save()
}
