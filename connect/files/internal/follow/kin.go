package follow

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Content tells which file holds a generation that was seen. One that came and went unseen has only
// its name, and its time, to tell whose it is and where it belongs. This file reads names.

var (
	// The second form is logback's while it compresses: a.2026-01-31.log1234567.tmp
	packedName = regexp.MustCompile(`\.(?:gz|zst|bz2|xz|lz4|zip)(?:\.tmp)?$|(\.[A-Za-z]+)\d{6,}\.tmp$`)
	// a.log.1, a.1.log, a.log.old, a.log-20260131, a.log.20260131-120000, a-2026-01-31T12-00-00.000.log
	rotatedName = regexp.MustCompile(`^(.+?)(?:\.(\d{1,4})|\.old|[._-]\d{4}-?\d\d-?\d\d[\dT._:-]*?Z?)(\.[A-Za-z]+)?$`)
	// a-1.log, a.log_1, a-01-31-2026-1.log
	numberedName = regexp.MustCompile(`^(.+?)([._-]\d[\dT._:-]*)(\.[A-Za-z]+)?$`)
	varying      = regexp.MustCompile(`\d+|(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec|Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]*`)
	// Release 0.2 did not record such files at the first listing.
	recentPacking = regexp.MustCompile(`\.(xz|lz4|zip|tmp)$`)
	yearFirst     = regexp.MustCompile(`^\D*(20\d\d)-?([01]\d)-?([0-3]\d)(?:[T._-]([0-2]\d)[-:.]?([0-5]\d)(?:[-:.]?([0-5]\d))?)?`)
	lastNumber    = regexp.MustCompile(`^(.*?)(\d+)(\D*)$`)
)

// An origin is what the name of a file says of its past.
type origin struct {
	Plain  string // the name before compression
	first  string // and before rotation, if only a rotated file would have such a name
	number int    // of a.log.3
}

// OriginOf takes the name of a file apart.
func OriginOf(name string) origin {
	o := origin{Plain: packedName.ReplaceAllString(name, "$1")}
	if rest, is := strings.CutSuffix(o.Plain, ".tmp"); is && rotatedName.MatchString(rest) { // the kubelet's archive
		o.Plain = rest
	}
	o.first = o.Plain
	if m := rotatedName.FindStringSubmatch(o.Plain); m != nil {
		o.first = m[1] + m[3]
		o.number, _ = strconv.Atoi(m[2]) // 0 if there is none
	}
	return o
}

// withoutNumbers returns the names that a file may have had before it was given numbers, the longest
// first. It may as well be another writer's log.
func withoutNumbers(plain string) (names []string) {
	if m := numberedName.FindStringSubmatch(plain); m != nil {
		for numbers := m[2]; numbers != ""; {
			numbers = numbers[:strings.LastIndexAny(numbers, "._-")]
			names = append(names, m[1]+numbers+m[3])
		}
	}
	return names
}

// StemOf returns the name of a file without its extension.
func StemOf(path string) string {
	name := filepath.Base(path)
	return strings.TrimSuffix(name, filepath.Ext(name))
}

const ownName = "*" // in a shape

// around splits the path of a log's rotated file at the log's own name, whose digits are not the rotator's.
func (s *survey) around(path, base string) (before, after string) {
	dir, name := filepath.Split(path)
	dir, name = strings.TrimPrefix(dir, filepath.Dir(base)), s.origin(name).Plain
	if before, after, has := strings.Cut(name, StemOf(base)); has && (before == "" || strings.Trim(StemOf(base), "0123456789") != "") {
		return dir + before + ownName, after
	}
	return dir, name
}

// shape is the same for all names that one rotator gives to the files of a log.
func (s *survey) shape(path, base string) string {
	before, after := s.around(path, base)
	return varying.ReplaceAllString(before+after, "#")
}

// A rank is the place of a rotated file among those of its log, by its name.
type rank struct {
	date   string // with its time, if the year comes first
	row    string // the name without its last number
	number int
	counts bool // that is no part of a date or a time
}

func (s *survey) rank(f *LogFile) (r rank) {
	before, after := s.around(f.real, f.base)
	if m := yearFirst.FindStringSubmatch(after); m != nil {
		r.date, after = strings.Join(m[1:], ""), after[len(m[0]):]
	}
	if m := lastNumber.FindStringSubmatch(after); m != nil {
		r.number, _ = strconv.Atoi(m[2])
		after, r.counts = m[1]+"#"+m[3], len(m[2]) < 4 && strconv.Itoa(r.number) == m[2] && (r.date == "" || r.number < 10 || r.number > 23)
	}
	r.row = before + r.date + after
	return r
}

// A sequence is the new files of a log, in the order in which they were written.
type sequence struct {
	files   []*LogFile
	missing string // a name whose number is left out behind the last known file
}

// sequence orders new files. Anchor holds the generation before them, and may be nil; all are the
// files of their log.
//
// Rotators count upwards or downwards, and a copy of a directory has other times. So dates go first,
// and then numbers that lead away from the anchor. Times follow, those of archives apart: these are
// made from the oldest files, but later than the newer ones were written.
func (s *survey) sequence(files, all []*LogFile, anchor *LogFile) (q sequence) {
	q.files = files
	if len(files) == 1 && (anchor == nil || files[0].role == roleLive) {
		return q
	}
	ranks := make(map[*LogFile]rank, len(files))
	newer := 0 // than the live file
	for _, f := range files {
		if live := s.byPath[f.base]; f.role != roleLive {
			if ranks[f] = s.rank(f); live != nil && live.Bytes > 0 && f.Modified > live.Modified {
				newer++
			}
		}
	}
	var steps map[*LogFile]int
	if anchor != nil {
		steps, q.missing = s.steps(anchor, ranks, all)
	}
	byTime := func(a, b *LogFile) int {
		return cmp.Or(compareBools(b.packed, a.packed), cmp.Compare(a.Modified, b.Modified))
	}
	byNumber := func(a, b *LogFile) int {
		if s.origin(filepath.Base(a.real)).number > 0 { // as logrotate counts
			a, b = b, a
		}
		return cmp.Compare(ranks[a].number, ranks[b].number)
	}
	slices.SortFunc(files, func(a, b *LogFile) int {
		order := cmp.Or(compareBools(a.role == roleLive, b.role == roleLive), strings.Compare(ranks[a].date, ranks[b].date),
			compareBools(steps[a] == 0, steps[b] == 0), cmp.Compare(steps[a], steps[b]))
		if newer <= 1 {
			order = cmp.Or(order, byTime(a, b))
		}
		if ranks[a].row == ranks[b].row {
			order = cmp.Or(order, byNumber(a, b))
		}
		return cmp.Or(order, byTime(a, b), strings.Compare(a.real, b.real))
	})
	return q
}

// steps returns how far the numbers of files are from the anchor's, if they lead away from it without
// a hole. Else it may return the name that would fill one.
func (s *survey) steps(anchor *LogFile, ranks map[*LogFile]rank, all []*LogFile) (steps map[*LogFile]int, missing string) {
	from := s.rank(anchor)
	low, high := from.number, from.number
	steps = map[*LogFile]int{}
	for f, r := range ranks {
		if r.row == from.row {
			low, high, steps[f] = min(low, r.number), max(high, r.number), max(r.number-from.number, from.number-r.number)
		}
	}
	if low != from.number && high != from.number {
		return nil, ""
	}
	there := map[int]bool{from.number: true}
	for _, f := range all {
		if r := s.rank(f); r.row == from.row {
			if f.taken && f != anchor && low < r.number && r.number < high { // the numbers go round, as the JVM's do
				return nil, ""
			}
			there[r.number] = true
		}
	}
	for n := low; n <= high; n++ {
		if m := lastNumber.FindStringSubmatch(s.origin(filepath.Base(anchor.real)).Plain); !there[n] && from.counts && m != nil {
			return nil, m[1] + strconv.Itoa(n) + m[3]
		} else if !there[n] {
			return nil, ""
		}
	}
	return steps, ""
}

// compareBools puts false first.
func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
