package keyed

// Loans are the entries on disk that user code can write to, through a pointer, a slice or a map that the running call
// has got. They are neither evicted nor moved until the call returns, and the caches may exceed their budget by them.
//
// Calls of fused steps nest, so the loans are a stack. The methods accept nil, which is that of a store in memory.
type Loans struct {
	open  bool
	slots []slot
	aside int64 // bytes of the chunks that an eviction has left because of them
}

// A walk may pass more entries than fit in memory. It returns what was lent since it began when that exceeds the
// budget by so many bytes, or is so many entries.
const (
	walkBytes = 32 << 20
	walkLoans = 1 << 20
)

// Loans returns those of the store.
func (s *Store) Loans() *Loans {
	if s.of != nil {
		s = s.of
	}
	if s.disk == nil {
		return nil
	}
	return &s.disk.loans
}

// Open begins a run of the operator. Outside of one only the runtime uses the maps, and nothing is lent.
func (l *Loans) Open() {
	if l != nil {
		l.open = true
	}
}

// Close ends the run, and all loans.
func (l *Loans) Close() {
	if l != nil {
		l.open = false
		l.Return(0)
	}
}

// Len returns the number of loans.
func (l *Loans) Len() int {
	if l == nil {
		return 0
	}
	return len(l.slots)
}

// Return ends all loans but the first n.
func (l *Loans) Return(n int) {
	if l != nil && len(l.slots) > n {
		l.cut(n)
	}
}

func (l *Loans) cut(n int) {
	for _, s := range l.slots[n:] {
		s.mark &^= isLent
		l.setAside(s.of, 0)
	}
	clear(l.slots[n:])
	l.slots = l.slots[:n]
}

func (l *Loans) lend(s slot) {
	if l.open && !s.has(isLent) {
		s.mark |= isLent
		l.slots = append(l.slots, s)
	}
}

// setAside sets how many bytes of a chunk do not count against the budget.
func (l *Loans) setAside(k *chunk, bytes int64) {
	l.aside += bytes - k.aside
	k.aside = bytes
}

// nextOnDisk is Next for a map on disk.
func (w *Walk) nextOnDisk() *cell {
	l := &w.m.disk.d.loans
	if w.seq == 0 {
		w.loans = l.Len()
	}
	if l.aside > walkBytes || l.Len()-w.loans > walkLoans {
		l.Return(w.loans)
	}
	seq, c := w.m.first(w.seq)
	if c == nil || seq >= w.end {
		return nil
	}
	w.seq = seq + 1
	return c
}
