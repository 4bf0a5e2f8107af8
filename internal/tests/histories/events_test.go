package histories

// events are what can happen, by how often. One that does not apply at the moment does nothing.
var events = []struct {
	weight int
	happen func(*history)
}{
	{2, (*history).migrateUnread},
	{2, (*history).migrateRead},
	{1, (*history).truncateSource},
	{2, (*history).spoilRow},
	{1, (*history).spoilAndUndo},
	{3, (*history).correctRows},
	{1, (*history).dropSlot},

	{1, (*history).migrateTarget},
	{1, (*history).loseTargetRows},
	{1, (*history).backUp},
	{2, (*history).restore},
	{1, (*history).restoreTable},
	{1, (*history).addConstraint},
	{2, (*history).dropConstraint},

	{4, (*history).upgrade},
	{2, (*history).rollBack},
	{1, (*history).drain},
	{2, (*history).abort},
	{4, (*history).resume},
	{2, (*history).killTask},
}

// happen lets one event happen.
func (h *history) happen() {
	var urn []func(*history)
	for _, e := range events {
		for range e.weight {
			urn = append(urn, e.happen)
		}
	}
	pick(h.r, urn...)(h)
}
