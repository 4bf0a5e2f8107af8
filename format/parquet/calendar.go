package parquet

import (
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/operator/timeline"
)

// A calendar says how a column counts the days before 15 October 1582. Parquet prescribes the Gregorian one, and
// Java's older classes use the Julian one. The numbers are stored.
type calendar byte

const (
	gregorian calendar = iota
	julian
	julianInAZone // whose offsets we do not know
	unstated
)

var (
	reform = time.Date(1582, 10, 15, 0, 0, 0, 0, time.UTC).Unix()
	// Before this, Java's older classes also differ in the offsets of zones.
	modernZones = time.Date(1900, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
)

// setCalendars looks at the notes once for each type, since both they and the leaves may be many.
func (m *footer) setCalendars(leaves []*node) {
	type kind struct {
		physical physical
		logical  logical
		zoneless bool
	}
	known := map[kind]calendar{}
	for _, n := range leaves {
		k := kind{n.physical, n.logical, n.zoneless}
		if _, ok := known[k]; !ok {
			known[k] = m.calendarOf(n)
		}
		n.calendar = known[k]
	}
}

// calendarOf returns that of a leaf, by the marks that Spark and Hive leave. Spark's first versions state only their schema.
func (m *footer) calendarOf(n *node) calendar {
	key, since := "legacyDateTime", 3.0
	if n.physical == physInt96 {
		key, since = "legacyINT96", 3.1
	} else if n.logical != asDate && n.logical != asTimestamp {
		return gregorian
	}
	var spark, legacy bool
	var version float64
	var zone, hive string
	for _, note := range m.Notes {
		name, is := strings.CutPrefix(note.Key, "org.apache.spark.")
		switch spark, legacy = spark || is, legacy || is && name == key; {
		case is && name == "version":
			version, _ = strconv.ParseFloat(note.Value[:min(3, len(note.Value))], 64)
		case is && name == "timeZone":
			zone = strings.TrimPrefix(note.Value, "Etc/")
		case note.Key == "writer.date.proleptic" && n.logical == asDate:
			hive = note.Value
		}
	}
	legacy = !n.zoneless && (legacy || spark && version < since) || hive == "false"
	switch java := strings.HasPrefix(m.Writer, "parquet-mr"); {
	case java && legacy && (n.logical == asDate || zone == "UTC" || zone == "GMT"):
		return julian
	case java && legacy:
		return julianInAZone
	case java && !spark && hive == "", legacy: // another program may have copied the marks
		return unstated
	}
	return gregorian
}

// rebased returns the seconds since 1970 that have, in Go's calendar, the date that a column's writer has meant.
func (n *node) rebased(seconds int64) int64 {
	if n.calendar != julian && (seconds < reform || seconds < modernZones && n.logical != asDate) {
		n.doubtful = true
	}
	if seconds >= reform || n.calendar == unstated {
		return seconds
	}
	// Count from 1 March of the year 0, in cycles of four years that end with a leap day.
	const day, cycle, before1970 = 86400, 1461, 719470
	days := timeline.FloorDiv(seconds, day) + before1970
	year := timeline.FloorDiv(4*days+3, cycle)
	days -= timeline.FloorDiv(cycle*year, 4)
	clock := timeline.FloorMod(seconds, day)
	// A 29 February that only the Julian calendar has becomes 1 March, as in Spark.
	return time.Date(int(year), 3, 1+int(days), 0, 0, int(clock), 0, time.UTC).Unix()
}

// checkDates refuses the last row if it has had a time whose calendar or zone the file does not prove.
func (d *decoder) checkDates() (err error) {
	for _, n := range d.dated {
		switch {
		case !n.doubtful || d.assumesCalendar || err != nil:
		case n.calendar == julianInAZone:
			err = n.errorf("the time is before 1900, and Spark has written it in its legacy way, " +
				"by a zone that is not " +
				"known: write the file again with the rebase mode CORRECTED, " +
				"or give parquet.AssumeCalendar() if Spark ran in UTC")
		default:
			err = n.errorf("the time is so early that older programs in Java, such as Hive, shift it, and " +
				"the file does not prove its calendar: give parquet.AssumeCalendar() if its writer keeps to Parquet's")
		}
		n.doubtful = false
	}
	return err
}
