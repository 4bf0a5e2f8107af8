package follow

import (
	"cmp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// An Evidence is the evidence in a position of Follow.
type Evidence struct {
	Fingerprint        // of the whole text, as it was seen last
	Inode       uint64 `json:"inode"` // without its device, whose number differs between boots and hosts
	Born        int64  `json:"born,omitempty"`

	Log   anyText `json:"log"`  // see LogFile
	Base  anyText `json:"base"` // likewise
	Group string  `json:"group"`
	Skip  int64   `json:"skip,omitempty"`  // see scanner
	After anyText `json:"after,omitempty"` // the partition that was to end first
	// Partial marks an archive without a complete record. A longer text is never the same generation:
	// it has another group, and perhaps another task.
	Partial bool `json:"partial,omitempty"`

	// Release 0.2 stored none of the rest.

	Modified int64   `json:"time,omitempty"`   // of its file, when that was seen last
	Most     uint32  `json:"most,omitempty"`   // see mostOf
	Series   string  `json:"series,omitempty"` // the group of its partition, if that is an earlier generation's
	Name     anyText `json:"name,omitempty"`   // Log as it was first, if it has changed: records must repeat it
	Nth      int64   `json:"nth,omitempty"`    // of its log
	// Since is when the source has begun, or the time of its log's last gap; see survey.since.
	Since int64 `json:"since,omitempty"`
	// Shape is that of the log's rotated files, unless their names tell their log.
	Shape anyText `json:"shape,omitempty"`
	// Lost is when it has ended in no file. Unproven tells that no reader has seen its end.
	Lost     int64 `json:"lost,omitempty"`
	Unproven bool  `json:"unproven,omitempty"`

	Read readSum `json:"read,omitzero"` // releases up to format 7 stored none
	// Edited tells that a task has failed since its file differed from Read. The next one compares them at once.
	Edited bool `json:"edited,omitempty"`
}

// series returns the group under which one task reads all generations of a log.
func (p *Evidence) series() string { return cmp.Or(p.Series, p.Group) }

// isIn reports whether a file is the one in which the text was seen last, under any name.
func (p *Evidence) isIn(f *LogFile) bool {
	return f.Inode.Number == p.Inode && (f.Born == p.Born || f.Born == 0 || p.Born == 0) && (p.Inode != 0 || f.real == string(p.Base))
}

// An anyText is kept by JSON also if it is not UTF-8, as a path may be.
type anyText string

func (t anyText) MarshalText() ([]byte, error) {
	quoted := strconv.Quote(string(t))
	return []byte(quoted[1 : len(quoted)-1]), nil
}

func (t *anyText) UnmarshalText(text []byte) error {
	s, err := strconv.Unquote(`"` + string(text) + `"`)
	*t = anyText(s)
	return err
}

// A generation is a text that only grows: what a log has held between two rotations. Its home is the
// file that holds it now: the original under any name, a copy, or an archive.
//
// It is read as a partition "path#id", by the path at which it was found. If it grows after that has
// ended, the partitions "path#id+1", "path#id+2" … continue it.
type generation struct {
	key    string // path#id
	of     *Input
	reader atomic.Pointer[func()] // wakes it

	// Its reader holds mu while it reads and renews file. So no survey judges a file by evidence
	// that is older than a record which was read before that survey.
	mu      sync.Mutex
	part    int
	file    *Evidence
	ended   bool
	offset  int64 // at which it has ended
	home    home
	judged  uint64    // the number of the last survey that was sure of home
	held    bool      // its reader has a file of it open, or has ended in one
	missed  bool      // the next survey is to look further for it
	missing time.Time // since when surveys are sure that it has no home
}

// A home is where a survey has found a generation.
type home struct {
	*LogFile             // nil: nowhere; only its fsys.Stat, its names and openToRead are for the reader
	text     Fingerprint // of the file, or of the generation if it is the same
	length   int64       // the greatest that was seen; it outlasts the file
	live     bool
	yields   string // the partition that ends although it is live; see family.go

	Changed string  // the path of the original, if that has no longer all that it had, and there is no home
	shape   anyText // see Evidence
}

func (g *generation) wake() {
	if wake := g.reader.Load(); wake != nil {
		(*wake)()
	}
}

func (g *generation) state() (file *Evidence, h home, judged uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.file, g.home, g.judged
}

// note changes the evidence. Positions share it, so that is a copy.
func (g *generation) note(change func(*Evidence)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	file := *g.file
	if change(&file); file != *g.file {
		g.file = new(file)
	}
}

// noteGrowth renews the evidence of a generation whose original has grown while no reader had it open. It may have been
// found with only a banner, which would not tell it from the log's next file. The caller holds mu.
func (g *generation) noteGrowth(c *claim) {
	if g.held || g.ended || g.file != c.file {
		return
	}
	f := c.home
	if c.fit != fitLonger || f.packed || !c.file.isIn(f) {
		return
	}
	file := *g.file
	file.Fingerprint, file.Most, file.Modified = f.Fingerprint, f.most, f.Modified
	g.file = &file
}

func (g *generation) name() string {
	if g.part == 0 {
		return g.key
	}
	return g.key + "+" + strconv.Itoa(g.part)
}

// found returns the path at which it was found.
func (g *generation) found() string { return g.key[:max(0, strings.LastIndexByte(g.key, '#'))] }

// SplitPartition returns the key of a partition's generation, and which part of that it reads.
func SplitPartition(name string) (key string, part int) {
	i := strings.LastIndexAny(name, "#+")
	if i < 0 || name[i] == '#' {
		return name, 0
	}
	part, _ = strconv.Atoi(name[i+1:]) // see name
	return name[:i], part
}
