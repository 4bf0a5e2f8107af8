//go:build linux

package jobs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/testkit/must"
)

// written returns the sums in the output, in the order of its parts.
func (p *pod) written() []int64 {
	var sums []int64
	for _, part := range must.Get(filepath.Glob(filepath.Join(p.dir, "out/sums*[0-9]"))) {
		for line := range strings.Lines(string(must.Get(os.ReadFile(part)))) {
			_, sum, _ := strings.Cut(strings.TrimSpace(line), "\t")
			sums = append(sums, must.Get(strconv.ParseInt(sum, 10, 64)))
		}
	}
	return sums
}

// expected returns the sums that a sequential program writes for the input.
func (p *pod) expected() []int64 {
	var sums []int64
	var sum int64
	for line := range strings.Lines(string(must.Get(os.ReadFile(filepath.Join(p.dir, "in.jsonl"))))) {
		var s podSale
		p.must(json.Unmarshal([]byte(line), &s))
		if s.Cents >= 0 {
			sum += s.Cents
			sums = append(sums, sum)
		}
	}
	return sums
}

// until waits for a condition while the job runs.
func (p *pod) until(what string, holds func() bool) {
	p.Helper()
	limit := time.After(2 * time.Minute)
	for !holds() {
		select {
		case <-p.ended:
			p.Fatalf("the job has ended before %s:\n%s", what, p.log())
		case <-limit:
			p.Fatalf("the job runs, but not until %s:\n%s", what, p.log())
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// catchesUp waits until the output has the last sale.
func (p *pod) catchesUp() {
	p.Helper()
	p.until("the last sale is written", func() bool { return slices.Contains(p.written(), p.sold) })
}

// backups returns the files of the schedule, the oldest first.
func (p *pod) backups() []string {
	return must.Get(filepath.Glob(filepath.Join(p.dir, "backups/*.savepoint")))
}
