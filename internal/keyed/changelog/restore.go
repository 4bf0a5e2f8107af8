package changelog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/stored"
)

var errBroken = fmt.Errorf("%w: a piece of the changelog does not follow the one before", ErrDamaged)

// Restore brings the backend to a manifest. It may be repeated with later ones, also after an
// error, as long as the state is not used. It then applies only the pieces that are new, if the
// manifest has all of them. It reports whether it has read the base, or a local checkpoint.
func (l *Log) Restore(m *Manifest, from Source) (loaded bool, err error) {
	l.recording = false
	if err = errBroken; l.follows(m) {
		err = l.apply(m, from, mark{})
	}
	if loaded = errors.Is(err, errBroken); loaded {
		err = l.load(m, from)
	}
	if err != nil {
		return loaded, err
	}
	l.now, l.recording = *m, true
	l.now.runs, l.now.tail = slices.Clone(m.runs), slices.Clone(m.tail)
	l.noteCut()
	return loaded, nil
}

// Behind returns about how many bytes Restore would read, and whether it would read the base.
func (l *Log) Behind(m *Manifest) (bytes int64, whole bool) {
	switch {
	case l.now.head == m.head:
		return 0, false
	case l.follows(m):
		return m.sizeAfter(l.now.head.number), false
	}
	base, pieces := m.Size()
	return base + pieces, true
}

// follows reports whether m has the numbers of all pieces after those that were applied.
func (l *Log) follows(m *Manifest) bool {
	n := l.now.head.number
	return n != 0 && n <= m.head.number && (n >= m.from.number || len(m.runs) > 0 && n+1 >= m.runs[0].first)
}

func (l *Log) load(m *Manifest, from Source) error {
	found, err := l.loadKept(m, from)
	if !found {
		l.now.head = m.from
		if err = l.backend.Load(m.base, from); err == nil {
			err = l.apply(m, from, mark{})
		}
	}
	if err != nil {
		l.now.head = mark{} // the base may have changes that another manifest has not
	}
	return err
}

// apply applies the pieces of a manifest that are new. If one has the number of a mark, it must be that.
func (l *Log) apply(m *Manifest, from Source, through mark) error {
	err := from.Each(m.runsAfter(l.now.head.number), func(pieces []byte) error { return l.applyAll(pieces, through) })
	if err == nil {
		err = l.applyAll(m.tail, through)
	}
	switch {
	case err != nil:
		return err
	case l.now.head != m.head:
		return errBroken
	}
	if err = l.backend.Loaded(); err != nil {
		l.now.head = mark{}
	}
	return err
}

// applyAll applies those of some pieces that are new.
func (l *Log) applyAll(pieces []byte, through mark) error {
	head := &l.now.head
	for r := (stored.Reader{B: pieces}); len(r.B) > 0; {
		is, after, piece := readMark(&r), r.Uvarint(), r.Text()
		switch {
		case !r.Bad && is.number <= head.number:
			continue
		case r.Bad || is.number != head.number+1 || after != head.writer || is.number == through.number && is != through:
			return errBroken
		}
		if err := l.backend.Apply(piece); err != nil {
			*head = mark{}
			return err
		}
		*head = is
	}
	return nil
}

// Adopt takes over what another log has restored, so that Restore goes on from there. It reports
// whether it could.
func (l *Log) Adopt(warm *Log) (bool, error) {
	if warm.now.head == (mark{}) {
		return false, nil
	}
	adopted, err := l.backend.Adopt(warm.backend)
	if adopted && err == nil {
		l.now.head, warm.now.head = warm.now.head, mark{}
	}
	return adopted, err
}
