package stream

// noteTimer takes note of how far ahead the running call sets a timer, for end.
func (p *processing) noteTimer(at int64) {
	from := max(p.call.at, p.now)
	if from == minTime || at-p.reach <= from || p.call.kind == atUnknown && p.ahead(at) {
		return
	}
	if p.reach = at - from; p.reach < 0 { // more than 292 years
		p.reach = maxTime
	}
	p.kept.Put("reach", p.reach)
}

// end implements part.end.
func (p *processing) end(limit int64) int64 {
	end := minTime
	if p.kept == nil || limit <= minTime {
		return end
	}
	p.begin()
	limit = max(limit, p.now) // an earlier CloseIdle has believed that time
	for _, l := range p.holding {
		if last := l.hold.last(limit); last != minTime {
			end = max(end, last+1)
		}
	}
	for _, t := range p.timers {
		end = max(end, t.last(limit, p.reach))
	}
	for _, l := range p.lifetimes {
		end = max(end, l.last(limit))
	}
	return end
}

// settle implements part.settle. The call of advance that follows is that of CloseIdle.
func (p *processing) settle(end int64) {
	if p.closing = true; p.mark != minTime {
		p.stamp(p.mark)
	}
	for l, at := p.nextHeld(); l != nil && at < end && p.x.err == nil; l, at = p.nextHeld() {
		p.run(at + 1)
	}
	p.save()
}
