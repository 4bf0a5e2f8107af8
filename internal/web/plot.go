package web

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/history"
	"github.com/askback/askback/internal/cluster/view"
)

// A plot is the rate or the lag of one operator over the last hour.
type plot struct {
	ID, Kind        string // Kind is "rate" or "lag"
	Operator, Title string
	Peak            string // the value at its top; "": it has no sample
	Path            string
	From, To        time.Time
}

// Sizes of a plot, which the browser stretches.
const (
	plotWidth  = 720
	plotHeight = 100
)

const (
	leastSpan      = 5 * time.Minute      // of a plot, so that a young job fills more than its edge
	longestStep    = 3 * history.Interval // between two samples that a line joins
	historyFresh   = history.Interval / 4 // a history is shown again for that long
	plottedSources = 8                    // on the overview; the others have their plots on their own pages
)

// history returns the last hour of a topology; nil if none is recorded. While the source does not answer, the last
// answer stays: its plots show when it ends.
func (w *watched) history(ctx context.Context, name string) *cluster.History {
	its := w.watch(name)
	its.mu.Lock()
	defer its.mu.Unlock()
	if time.Since(its.historyRead) < historyFresh {
		return its.history
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	h, err := w.source.History(ctx, name)
	if err == nil {
		its.history, its.historyRead = h, time.Now()
	}
	return its.history
}

// sourcePlots returns the plots of a topology's first sources.
func sourcePlots(h *cluster.History, t *view.Topology) (all []plot) {
	sources := 0
	for i := range t.Operators {
		o := &t.Operators[i]
		if o.Kind == spout && sources < plottedSources {
			sources++
			all = append(all, plotsOf(h, o)...)
		}
	}
	return all
}

// plotsOf returns the plot of an operator's rate, and that of its lag if it has reported one.
func plotsOf(h *cluster.History, o *view.Operator) (all []plot) {
	if h == nil || len(h.At) == 0 {
		return nil
	}
	for _, s := range h.Series {
		if s.Operator != o.Name {
			continue
		}
		rate := plot{ID: "rate-" + o.Name, Kind: "rate", Operator: o.Name, Title: "tuples consumed"}
		if o.Kind == spout {
			rate.Title = "records read"
		}
		peak, sampled := drawPlot(&rate, h.At, s.Rate)
		if sampled {
			rate.Peak = rateText(float64(peak))
		}
		all = append(all, rate)

		lag := plot{ID: "lag-" + o.Name, Kind: "lag", Operator: o.Name, Title: "lag"}
		most, sampled := drawPlot(&lag, h.At, s.Lag)
		if sampled {
			lag.Peak = lagText(most, o.LagUnit)
			all = append(all, lag)
		}
	}
	return all
}

// drawPlot gives a plot its times and its line, from zero up to the peak of the values. The line has a gap where
// samples are missing. The plot ends at the last moment, since the recorder's clock may not be ours.
func drawPlot[N float32 | int64](p *plot, at []int64, values []N) (peak N, sampled bool) {
	p.To = time.Unix(at[len(at)-1], 0)
	span := min(max(p.To.Sub(time.Unix(at[0], 0)), leastSpan), history.Span)
	p.From = p.To.Add(-span)
	values = values[:min(len(values), len(at))]
	shown := func(i int) bool { return values[i] >= 0 && at[i] >= p.From.Unix() }
	for i, v := range values {
		if shown(i) {
			peak, sampled = max(peak, v), true
		}
	}
	var path strings.Builder
	for i, v := range values {
		if !shown(i) {
			continue
		}
		x := plotWidth * float64(at[i]-p.From.Unix()) / span.Seconds()
		y := float64(plotHeight)
		if peak > 0 {
			y *= 1 - float64(v)/float64(peak)
		}
		if i > 0 && shown(i-1) && time.Duration(at[i]-at[i-1])*time.Second <= longestStep {
			fmt.Fprintf(&path, "L%.0f %.0f", x, y)
		} else {
			fmt.Fprintf(&path, "M%.0f %.0fh0", x, y) // h0 makes a dot of a sample without neighbours
		}
	}
	p.Path = path.String()
	return peak, sampled
}
