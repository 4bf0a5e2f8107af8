package rules

// ProcessGoesByWatermarks reports whether a Process knows no time but its watermarks and ticks. In formats 1 and 2 a
// write to expiring state counted from the last of these, and a key was visible until one removed it. At each, the
// timers fired name after name, and then keys expired. No value waited, and timers without event time were accepted.
func (r Rules) ProcessGoesByWatermarks() bool { return r.upTo(Second) }
