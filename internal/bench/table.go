package bench

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// printScores adds the table of scores to a page, one for each group.
func printScores(p *rig.Page, scores []score) {
	var rows [][]string
	for i, s := range scores {
		if i == 0 || s.Group != scores[i-1].Group {
			p.Table(rows)
			rows = [][]string{{cmp.Or(s.Group, "measure"), "median", "low to high", "rounds"}}
		}
		rows = append(rows, append([]string{s.What}, s.Cells()...))
	}
	p.Table(rows)
}

// Cells are the columns of the table after the first.
func (s score) Cells() []string {
	if s.Rounds == 0 {
		return []string{"–", "", "not measured: " + s.Why}
	}
	return []string{s.amount(digits(s.Value)), digits(s.Low) + " to " + digits(s.High), fmt.Sprint(s.Rounds)}
}

func (s score) amount(number string) string { return strings.TrimSpace(number + " " + s.Unit) }

// digits writes three digits, or four for a ratio about 1.
func digits(v float64) string {
	switch {
	case v < 2:
		return fmt.Sprintf("%.3f", v)
	case v < 10:
		return fmt.Sprintf("%.2f", v)
	case v < 100:
		return fmt.Sprintf("%.1f", v)
	}
	return report.Count(v)
}

// keysText returns a text such as "10 M keys".
func keysText(keys int) string {
	if keys%1e6 == 0 {
		return fmt.Sprintf("%d M keys", keys/1e6)
	}
	return fmt.Sprintf("%d keys", keys)
}

// sized names the measurement of a system with so many keys.
func sized(system string, keys int) string { return system + ", " + keysText(keys) }

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
