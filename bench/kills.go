package bench

import (
	"math"
	"time"

	"github.com/askback/askback/internal/report"
	"github.com/askback/askback/msgid"
)

// killTime returns when the kill with an index is due, since the start of the warm-up.
//
// The gaps are spread evenly between KillGap and twice that. With equal gaps, every kill would come equally long
// after a checkpoint, and the choice of the gap would decide how much work a rollback repeats.
func (s *Spec) killTime(index int) (at time.Duration) {
	for i := range index + 1 {
		at += s.KillGap + s.KillGap*time.Duration(2*i+1)/time.Duration(2*s.Kills)
	}
	return at
}

// killOnSchedule kills the next of the sink's tasks if that is due, whether or not the job has recovered.
func (m *measurement) killOnSchedule(now time.Time) {
	if m.killed >= m.spec.Kills || now.Sub(m.due) < m.spec.killTime(m.killed) {
		return
	}
	victim := msgid.Alias{Operator: m.sink, Index: m.killed % len(m.sinks)}
	at := m.since(time.Now())
	if !m.control.Kill(victim) {
		return // the task is restarting; the next call tries again
	}
	m.killed++
	m.send(message{Kill: &injected{At: at, Victims: []string{victim.String()}}})
}

// pauses returns the scheduled kills, each with the pause that followed it.
func (r *record) pauses() (kills []report.Kill) {
	for _, k := range r.kills {
		kills = append(kills, report.Kill{At: float64(k.At) / 1e6, Task: k.Victims[0], Pause: r.pauseAfter(k.At)})
	}
	return kills
}

// pauseAfter returns the longest time, in ms, for which a sink task had no new result after a kill. It returns nil
// if a task had not resumed by the end of the run.
func (r *record) pauseAfter(kill int64) *float64 {
	unended := r.last().At + 1
	// On a busy machine, the last sample before the kill can be much older than sampleEvery.
	from := kill
	earlier := r.between(math.MinInt64, kill+1)
	if len(earlier) > 0 {
		from = earlier[len(earlier)-1].At
	}
	var longest float64
	for i := range r.last().Sinks {
		results := func(s *Sample) int64 { return s.Sinks[i] }
		begin, end := r.pause(from, kill+atOnce, unended, results)
		if end == unended {
			return nil
		}
		longest = max(longest, ms(end-max(begin, kill)))
	}
	return &longest
}
