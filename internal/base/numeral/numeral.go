// Package numeral writes counts for people, alike in commands, events and pages.
package numeral

import "fmt"

// Grouped returns a number with commas between groups of three digits: "1,234,567".
func Grouped[N ~int | ~int64 | ~uint64](n N) string {
	s := fmt.Sprintf("%d", n)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Plural returns a count with a regular noun: "1 task", "2 tasks", "1,000 tasks".
func Plural(n int, one string) string {
	if n == 1 {
		return "1 " + one
	}
	return Grouped(n) + " " + one + "s"
}

// Bytes returns a size in a unit that fits it: "1.5 GiB".
func Bytes(n int64) string {
	for i, unit := range []string{"TiB", "GiB", "MiB", "KiB"} {
		if one := int64(1) << (40 - 10*i); n >= one {
			return fmt.Sprintf("%.1f %s", float64(n)/float64(one), unit)
		}
	}
	return fmt.Sprintf("%d B", n)
}
