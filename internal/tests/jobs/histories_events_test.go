package jobs

// events are what can happen, by how often. One that does not apply at the moment does nothing.
var events = []struct {
	weight int
	happen func(*tableHistory)
}{
	{2, (*tableHistory).migrateUnread},
	{2, (*tableHistory).migrateRead},
	{1, (*tableHistory).truncateSource},
	{2, (*tableHistory).spoilRow},
	{1, (*tableHistory).spoilAndUndo},
	{3, (*tableHistory).correctRows},
	{1, (*tableHistory).dropSlot},

	{1, (*tableHistory).migrateTarget},
	{1, (*tableHistory).loseTargetRows},
	{1, (*tableHistory).backUp},
	{2, (*tableHistory).restore},
	{1, (*tableHistory).restoreTable},
	{1, (*tableHistory).addConstraint},
	{2, (*tableHistory).dropConstraint},

	{4, (*tableHistory).upgrade},
	{2, (*tableHistory).rollBack},
	{1, (*tableHistory).drain},
	{2, (*tableHistory).abort},
	{4, (*tableHistory).resume},
	{2, (*tableHistory).killTask},
}

// happen lets one event happen.
func (h *tableHistory) happen() {
	var urn []func(*tableHistory)
	for _, e := range events {
		for range e.weight {
			urn = append(urn, e.happen)
		}
	}
	pick(h.r, urn...)(h)
}
