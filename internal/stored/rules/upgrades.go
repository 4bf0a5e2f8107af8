package rules

// RemembersUpgrades reports whether a task stores the former names of steps, and what upgrades have added
// to them. Releases 0.2 and 0.3 refuse a snapshot with a map that they do not open.
func (r Rules) RemembersUpgrades() bool { return !r.upTo(Seventh) }
