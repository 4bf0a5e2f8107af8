package web

import (
	"fmt"
	"html/template"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/eventtime"
)

// funcs are the functions of the templates.
var funcs = template.FuncMap{
	"grouped": grouped, "bytes": bytesText, "seconds": seconds, "ago": ago, "iso": iso, "utc": utc, "pathOf": pathOf, "doing": doing, "logsPath": logsPath, "tapPath": tapPath, "plural": numeral.Plural,
	"foldStack": foldStack,
}

// grouped writes a number, or a pointer to one, with a comma after each three digits; nil is unknown.
func grouped(n any) string {
	switch v := n.(type) {
	case int:
		return numeral.Grouped(v)
	case uint64:
		return numeral.Grouped(v)
	case *int64:
		return numeral.Grouped(*v)
	case *uint64:
		if v == nil {
			return "unknown"
		}
		return numeral.Grouped(*v)
	}
	return fmt.Sprint(n)
}

// rateText writes a number of tuples a second with three digits.
func rateText(r float64) string {
	for _, unit := range []struct {
		size float64
		name string
	}{{1e9, " G"}, {1e6, " M"}, {1e3, " k"}} {
		if r >= 0.9995*unit.size {
			return strconv.FormatFloat(r/unit.size, 'f', max(0, 2-int(math.Log10(r/unit.size))), 64) + unit.name + "/s"
		}
	}
	if r > 0 && r < 10 {
		return fmt.Sprintf("%.1f/s", r)
	}
	return fmt.Sprintf("%.0f/s", r)
}

// bytesText writes a number of bytes of any numeric type.
func bytesText(n any) string {
	v, _ := strconv.ParseFloat(fmt.Sprint(n), 64)
	return numeral.Bytes(int64(v))
}

// lagText writes a lag with its unit, which is in the plural or empty.
func lagText(lag int64, unit string) string {
	of, inBytes := strings.CutPrefix(unit, "bytes")
	switch {
	case inBytes:
		return bytesText(lag) + of
	case unit == "":
		return numeral.Grouped(lag) + " of its own units"
	case lag == 1 && (unit == "messages" || unit == "offsets"):
		return "1 " + strings.TrimSuffix(unit, "s")
	}
	return numeral.Grouped(lag) + " " + unit
}

// seconds writes a duration in ms up to a second.
func seconds(s float64) string {
	if s > 0 && s < 0.01 {
		return fmt.Sprintf("%.1f ms", 1000*s)
	}
	return eventtime.Span(time.Duration(math.Round(s*1e6)) * time.Microsecond)
}

func ago(t time.Time) string { return eventtime.Span(time.Since(t)) + " ago" }

// iso writes a moment for programs; page.js shows it in the viewer's zone.
func iso(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

func utc(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// pathOf returns the address of a topology, or of an operator of it.
func pathOf(names ...string) string {
	path := "/topology"
	for _, name := range names {
		path += "/" + url.PathEscape(name)
	}
	return path
}

// doing returns the address of an operation on a topology.
func doing(verb, name string) string { return "/do/" + verb + "/" + url.PathEscape(name) }

func logsPath(name string) string { return "/logs/" + url.PathEscape(name) }

func tapPath(name string) string { return "/tap/" + url.PathEscape(name) }
