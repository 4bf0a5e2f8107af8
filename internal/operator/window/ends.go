package window

import (
	"time"

	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/meaning"
)

// SliceEnds returns the function that tells when an exported slice of a step ends, and whether it is a whole window.
func SliceEnds(s meaning.Step) func(start int64) (end int64, whole bool) {
	day := daySeconds * time.Second
	if usual, ok := map[meaning.Kind]time.Duration{meaning.Days: day, meaning.Weeks: 7 * day, meaning.Months: day / 4800 * 146097}[s.Kind]; ok {
		zone, err := time.LoadLocation(s.Zone)
		if err != nil || s.Zone == "" || s.Zone == "Local" {
			zone = time.FixedZone(s.Zone, int(s.ZoneOffset/time.Second))
		}
		g := Shape{Size: usual, Every: usual, Offset: s.Offset, Zone: zone, Unit: s.Kind, Weekday: s.Weekday}.grid()
		return func(start int64) (int64, bool) { return g.end(g.last(start + int64(day/2))), true } // the zone may be known only roughly
	}
	size, every := int64(s.Size), int64(s.Every)
	return func(start int64) (int64, bool) {
		if every <= 0 || size <= every || s.Lateness > 0 || s.Early > 0 { // see Slices
			return start + size, true
		}
		into := timeline.FloorMod(start-int64(s.Offset), every)
		if cut := size % every; into < cut {
			return start - into + cut, false
		}
		return start - into + every, false
	}
}
