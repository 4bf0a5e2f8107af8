package wordcheck

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime/pprof"
	"slices"

	"github.com/askback/askback"
	"github.com/askback/askback/strategy"
)

// An Outcome is what a run came to; -json prints it.
type Outcome struct {
	Words          int64             `json:"words"`
	Distinct       int               `json:"distinct"`
	Lost           *int64            `json:"lost"`       // words counted too few times; null if not verified
	Duplicated     *int64            `json:"duplicated"` // words counted too many times; null if not verified
	Kills          int               `json:"kills"`
	Recoveries     int               `json:"recoveries"`
	Missed         uint64            `json:"missed"`
	Replayed       uint64            `json:"replayed"`
	Reprocessed    uint64            `json:"reprocessed"`
	Seconds        float64           `json:"seconds"`
	WordsPerSecond float64           `json:"words_per_second,omitempty"` // left out of a run that was resumed
	Strategy       strategy.Strategy `json:"strategy"`
	Resumed        bool              `json:"resumed"`
	Files          int               `json:"files"`
	Bytes          int64             `json:"bytes"`
	Seed           uint64            `json:"seed"`
	RecoveryMax    float64           `json:"recovery_max_ms"`
}

func summarize(s *settings, r *askback.Report, counts map[string]int64) *Outcome {
	total := r.Totals()
	o := &Outcome{
		Distinct: len(counts), Kills: r.Kills, Recoveries: len(r.Recoveries), Missed: total.Missed, Replayed: total.Replayed,
		Seconds: r.Elapsed.Seconds(), Strategy: r.Strategy, Resumed: r.Resumed, Seed: s.seed,
	}
	for _, n := range counts {
		o.Words += n
	}
	for _, rec := range r.Recoveries {
		o.Reprocessed += rec.Reprocessed
		o.RecoveryMax = max(o.RecoveryMax, float64(rec.Took.Microseconds())/1000)
	}
	if !r.Resumed { // else an earlier run has counted some
		o.WordsPerSecond = float64(o.Words) / o.Seconds
	}
	return o
}

// compare notes what was counted too few or too many times.
func (o *Outcome) compare(got, want map[string]int64) {
	var lost, duplicated int64
	for word, n := range want {
		lost += max(0, n-got[word])
	}
	for word, n := range got {
		duplicated += max(0, n-want[word])
	}
	o.Lost, o.Duplicated = &lost, &duplicated
}

func (o *Outcome) wrong() bool { return o.Lost != nil && (*o.Lost != 0 || *o.Duplicated != 0) }

func mostFrequent(counts map[string]int64, k int) (top []Total) {
	for w, n := range counts {
		top = append(top, Total{Key: []byte(w), Value: n})
	}
	slices.SortFunc(top, func(a, b Total) int { return cmp.Or(cmp.Compare(b.Value, a.Value), bytes.Compare(a.Key, b.Key)) })
	return top[:min(k, len(top))]
}

// tryOut returns why writeCounts could not make a file, so that a wrong path is found before all is counted. It leaves nothing behind.
func tryOut(path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return errors.New("is a directory")
	}
	f, err := createBeside(path)
	if err != nil {
		if named := (*fs.PathError)(nil); errors.As(err, &named) {
			return named.Err // the user knows nothing of the temporary file
		}
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// createBeside makes the temporary file that is to be renamed to path.
func createBeside(path string) (*os.File, error) {
	return os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
}

// writeCounts writes word<TAB>count, sorted by bytes. The file appears whole or not at all.
func writeCounts(path string, counts map[string]int64) error {
	f, err := createBeside(path)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // unless it has been renamed
	w := bufio.NewWriterSize(f, 1<<20)
	for _, word := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(w, "%s\t%d\n", word, counts[word]) // the writer keeps its first error for Flush
	}
	if err := cmp.Or(w.Flush(), f.Chmod(0o644), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// startProfile begins a CPU profile, if a file is given.
func startProfile(path string) (stop func(), err error) {
	if path == "" {
		return func() {}, nil
	}
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, err
	}
	return func() {
		pprof.StopCPUProfile()
		_ = f.Close()
	}, nil
}
