package stream

import (
	"fmt"
	"time"

	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/operator/window"
)

// Windows tell how event time is divided. Tumbling, Hopping, Days, Weeks, Months, Sessions and AllTime make them.
type Windows struct {
	shape window.Shape
	err   string
}

// maxOverlap is how many windows may hold a value: each has a result for its key.
const maxOverlap = 100_000

func windowsOf(name string, size, every time.Duration) Windows {
	w := Windows{shape: window.Shape{Size: size, Every: every}}
	if size < time.Millisecond || size > timeline.MaxSpan {
		w.err = fmt.Sprintf("%s(%v): take 1ms to %v", name, size, timeline.MaxSpan)
	}
	return w
}

// Tumbling windows follow each other: with a size of a minute, from each full minute (UTC) to the next.
func Tumbling(size time.Duration) Windows { return windowsOf("Tumbling", size, size) }

// Hopping windows overlap: of a size of an hour and every minute, one begins at each full minute (UTC), and a value is in 60 of them. A value is
// added once all the same, and windows merge the accumulators of the minutes. So they cost little more than tumbling windows of a minute.
func Hopping(size, every time.Duration) Windows {
	w := windowsOf("Hopping", size, every)
	switch {
	case w.err != "":
	case every < time.Millisecond:
		w.err = fmt.Sprintf("Hopping(%v, %v): take windows at least 1ms apart", size, every)
	case every > size:
		w.err = fmt.Sprintf("Hopping(%v, %v): values between two windows would be in none: take windows at most %v apart", size, every, size)
	case size/every > maxOverlap:
		w.err = fmt.Sprintf("Hopping(%v, %v): a value would be in %d windows: take at most %d", size, every, size/every, maxOverlap)
	}
	return w
}

// Sessions are windows that activity makes: a value belongs to the session of its key if it is less than gap before or after one of its
// values. A session begins with its first value, and ends gap after its last one.
func Sessions(gap time.Duration) Windows { return windowsOf("Sessions", gap, 0) }

// AllTime is one window that ends with the input. Nothing is late for it, and it needs no event time. Start and End of its results are zero.
func AllTime() Windows { return Windows{shape: window.Shape{Size: timeline.End, Every: timeline.End}} }

// Offset returns windows that begin and end d later, or earlier if d is negative. Tumbling(time.Hour) with an offset of
// 15 minutes goes from a quarter past each hour to the next. A second call replaces the first.
//
// Calendar windows are moved on the clocks of their zone: Days with an offset of 6 hours begin at 06:00 on every day of
// the year. Their offset is in whole seconds, and less than a day, a week or 28 days. Sessions and AllTime have none.
func (w Windows) Offset(d time.Duration) Windows {
	switch {
	case w.err != "" || w == Windows{}:
	case w.sessions():
		w.err = fmt.Sprintf("Offset(%v): a session begins with its first value: leave Offset out", d)
	case w.all():
		w.err = fmt.Sprintf("Offset(%v): AllTime is one window without a beginning: leave Offset out", d)
	case w.shape.Zone != nil:
		return w.calendarOffset(d)
	default:
		if w.shape.Offset = d % w.shape.Every; w.shape.Offset < 0 {
			w.shape.Offset += w.shape.Every
		}
	}
	return w
}

func (w Windows) sessions() bool { return w.shape.Every == 0 }

func (w Windows) all() bool { return w.shape.Size == timeline.End }
