package state

// Sizes calls yield for each open map with its name in the store, its number of entries, and about
// how many bytes of memory it takes, without what values refer to.
func (s *Store) Sizes(yield func(name string, entries, bytes int)) {
	for _, t := range s.tables {
		yield(t.name, t.len, t.size())
	}
}
