package bench

import (
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/report"
)

// rivals are the strategies with which the findings compare backtrack.
var rivals = comparedStrategies[:len(comparedStrategies)-1]

const strategiesExplained = "ack waits for the acknowledgement of each tuple. acker is Storm's way: the source " +
	"repeats what has timed out. barrier is Flink's way: all tasks roll back to a checkpoint. backtrack restores " +
	"only the killed task, which asks for the tuples that it missed. barrier and backtrack promise exactly " +
	"once, ack and acker only at least once."

// findings returns the paragraphs that end the output. A transport is summed up only if all its runs are complete.
func (s *Strategies) findings() []string {
	all := []string{strategiesExplained}
	for _, transport := range comparedTransports {
		missing := func(strategy string) bool { return s.killed(strategy, transport) == nil }
		if !slices.ContainsFunc(comparedStrategies, missing) {
			all = append(all, s.speedFinding(transport)+" "+s.killsFinding(transport)+" "+s.lossesFinding(transport))
		}
	}
	all = append(all, s.countsFinding(), s.caveat())
	return slices.DeleteFunc(all, func(text string) bool { return text == "" })
}

func (s *Strategies) speedFinding(transport askback.Transport) string {
	times := func(rival string) string {
		ratio := s.row("backtrack", transport).Throughput / s.row(rival, transport).Throughput
		if ratio < 10 {
			return fmt.Sprintf("%.2f", ratio)
		}
		return fmt.Sprintf("%.0f", ratio)
	}
	return fmt.Sprintf("With tuples %s, backtrack had %s times the throughput of ack, %s times acker's and %s times "+
		"barrier's.", transportText[transport], times("ack"), times("acker"), times("barrier"))
}

// killsFinding compares the two strategies that have the same load and the same guarantee.
func (s *Strategies) killsFinding(transport askback.Transport) string {
	resumed := func(k *killedRun) string {
		if k.longest().Pause == nil {
			return "had not resumed by the end"
		}
		return "resumed in a median of " + pauseText(k.median())
	}
	ours := s.killed("backtrack", transport)
	barrier := s.killed("barrier", transport)
	return fmt.Sprintf("After a kill it %s, and %s of its results were on time. At the same load barrier %s, with %s "+
		"on time.", resumed(ours), shareText(ours.OnTime), resumed(barrier), shareText(barrier.OnTime))
}

// lossesFinding names every rival with a better figure than backtrack's, however small the difference.
func (s *Strategies) lossesFinding(transport askback.Transport) string {
	ours := s.row("backtrack", transport)
	var losses []string
	for _, rival := range rivals {
		theirs := s.row(rival, transport)
		var better []string
		if theirs.Throughput > ours.Throughput {
			better = append(better, "more throughput")
		}
		if pauseOf(theirs.Killed.median()) < pauseOf(ours.Killed.median()) {
			better = append(better, "a shorter pause")
		}
		if percentOf(theirs.Killed.OnTime) > percentOf(ours.Killed.OnTime) {
			better = append(better, "more results on time")
		}
		if len(better) == 0 {
			continue
		}
		loss := rival + " had " + listText(better)
		if theirs.Killed.Load < ours.Killed.Load {
			loss += ", at a lower load"
		}
		losses = append(losses, loss)
	}
	if len(losses) == 0 {
		return "No strategy beat backtrack in throughput, pause or results on time."
	}
	return "Where backtrack was beaten: " + strings.Join(losses, "; ") + "."
}

// countsFinding says whose final counts were right after the kills, on all transports together.
func (s *Strategies) countsFinding() string {
	var exact, sentences []string
	for _, strategy := range comparedStrategies {
		sum := s.outcomeOf(strategy)
		switch {
		case sum.Expected == 0: // it has no run under kills
		case sum.Lost == 0 && sum.Duplicated == 0:
			exact = append(exact, strategy)
		default:
			sentences = append(sentences, miscountText(strategy, sum))
		}
		if strategy == "acker" && sum.Lost > 0 {
			sentences = append(sentences, "Like a plain Storm bolt, its killed task restarts with empty counts, and "+
				"the source does not repeat lines that were already acknowledged.")
		}
	}
	if len(exact) > 0 {
		sentences = slices.Insert(sentences, 0, "The final counts of "+listText(exact)+" were exact.")
	}
	return strings.Join(sentences, " ")
}

// miscountText describes final counts that are wrong.
func miscountText(strategy string, o report.Outcome) string {
	var faults []string
	if o.Lost > 0 {
		faults = append(faults, "lost "+report.Count(float64(o.Lost)))
	}
	if o.Duplicated > 0 {
		faults = append(faults, "counted "+report.Count(float64(o.Duplicated))+" twice")
	}
	return fmt.Sprintf("Of %s words, %s %s.", report.Count(float64(o.Expected)), strategy, listText(faults))
}

// outcomeOf adds up the outcomes of a strategy's runs under kills.
func (s *Strategies) outcomeOf(strategy string) (sum report.Outcome) {
	for _, row := range s.Rows {
		if row.Strategy == strategy && row.Killed != nil {
			sum.Expected += row.Killed.Outcome.Expected
			sum.Lost += row.Killed.Outcome.Lost
			sum.Duplicated += row.Killed.Outcome.Duplicated
		}
	}
	return sum
}

// caveat says how far the figures can be trusted.
func (s *Strategies) caveat() string {
	switch {
	case s.Settings.Quick:
		return "The runs of --quick are too short to compare anything."
	case s.Others > 0.1*float64(s.Machine.Cores):
		return fmt.Sprintf("Other programs used %.1f cores meanwhile. Repeat this on a quiet machine.", s.Others)
	}
	return "These are single short runs. Repeat them before you trust a small difference."
}

// listText returns a text such as "a, b and c" for one or more names.
func listText(names []string) string {
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
