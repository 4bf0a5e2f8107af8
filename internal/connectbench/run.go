package connectbench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/report"
)

// Options are the settings of a run. Each is a flag of askback bench connectors, which has the defaults.
type Options struct {
	Only       []string      `json:"only"`
	Peers      []string      `json:"peers"`
	Repeat     int           `json:"repeat"`
	Duration   time.Duration `json:"duration_ns"`
	Lines      int           `json:"lines"`
	Records    int           `json:"records"`
	Partitions int           `json:"partitions"`
	Parallel   int           `json:"parallel"`
	Rate       int           `json:"rate"`
	Wide       int           `json:"wide"`

	Profiles string    `json:"-"` // a directory for CPU profiles; "": none
	Child    []string  `json:"-"` // the command that calls Child with its one further argument
	Progress io.Writer `json:"-"`
}

// Groups and Peers are what Options.Only and Options.Peers choose from.
var (
	Groups = []string{"file", "kafka", "latency", "idle", "memory"}
	Peers  = []string{"flink", "streams"}
)

// patience bounds a measurement, with the download of Kafka and its input, beyond its duration.
const patience = 10 * time.Minute

// A measurement gives one figure in each round. Its name begins with its group.
type measurement struct {
	name, unit string
	take       func(b *bench, ctx context.Context, of string) (float64, error)
	of         string
}

var measurements = []measurement{
	{"file-askback", "lines/s", (*bench).fileRate, "read"},
	{"file-loop", "lines/s", (*bench).fileRate, "loop"},
	{"kafka-askback", "records/s", (*bench).kafkaRate, ""},
	{"kafka-flink", "records/s", (*bench).kafkaRate, peers.FlinkKafka},
	{"kafka-streams", "records/s", (*bench).kafkaRate, peers.KafkaStreams},
	{"latency-p99", "ms", (*bench).latency, ""},
	{"idle-kafka", "ms/s", (*bench).idle, "kafka"},
	{"idle-follow", "ms/s", (*bench).idle, "follow"},
	{"idle-jetstream", "ms/s", (*bench).idle, "jetstream"},
	{"memory-kafka", "MiB", (*bench).memory, "kafka"},
	{"memory-follow", "MiB", (*bench).memory, "follow"},
}

// A target is a measurement, or its ratio to another, with what it is to reach. More is better if
// the goal is above the must.
type target struct {
	title, of, by string
	must, goal    float64
}

var targets = []target{
	{"JSON file, ÷ a plain loop", "file-askback", "file-loop", 3.5, 6},
	{"Kafka to Kafka, ÷ Flink", "kafka-askback", "kafka-flink", 2.5, 5},
	{"Kafka to Kafka, ÷ Kafka Streams", "kafka-askback", "kafka-streams", 3, 8},
	{"Kafka to Kafka, p99 in ms", "latency-p99", "", 150, 60},
	{"idle Kafka source, CPU in ms/s", "idle-kafka", "", 8, 3},
	{"idle followed files, CPU in ms/s", "idle-follow", "", 8, 3},
	{"idle JetStream source, CPU in ms/s", "idle-jetstream", "", 8, 3},
	{"many partitions, peak in MiB", "memory-kafka", "", 512, 256},
	{"many followed files, peak in MiB", "memory-follow", "", 512, 256},
}

// Results are the figures of a run.
type Results struct {
	Machine report.Machine `json:"machine"`
	Commit  string         `json:"commit,omitempty"`
	Options Options        `json:"options"`
	// Figures has for each measurement the figure of each round.
	Figures map[string][]float64 `json:"figures"`
	// Errors says why a measurement has failed. It was not tried again.
	Errors map[string]string `json:"errors,omitempty"`
	Rows   []Row             `json:"rows"`
}

// A Row is a target with the median and the range of its rounds.
type Row struct {
	Title   string  `json:"title"`
	Median  float64 `json:"median"`
	Low     float64 `json:"low"`
	High    float64 `json:"high"`
	Must    float64 `json:"must"`
	Goal    float64 `json:"goal"`
	Reached string  `json:"reached"` // goal, must or neither
}

// Check refuses options that cannot be measured.
func (o Options) Check() error {
	for _, group := range o.Only {
		if !slices.Contains(Groups, group) {
			return fmt.Errorf("--only %s: there are %s", group, strings.Join(Groups, ", "))
		}
	}
	for _, peer := range o.Peers {
		if !slices.Contains(Peers, peer) && (peer != "none" || len(o.Peers) > 1) {
			return fmt.Errorf(`--peers %s: there are flink and streams, or "none" alone`, peer)
		}
	}
	switch {
	case min(o.Repeat, o.Parallel, o.Rate) < 1:
		return errors.New("--repeat, --parallel and --rate: want 1 or more")
	case o.Duration < time.Second:
		return fmt.Errorf("--duration %v: want 1s or more", o.Duration)
	case min(o.Lines, o.Records) < MinRecords:
		return fmt.Errorf("--lines and --records: want %d or more, so that windows close", MinRecords)
	case min(o.Partitions, o.Wide) < o.Parallel || max(o.Partitions, o.Wide) > shops:
		return fmt.Errorf("--partitions and --wide: want from --parallel, which is %d, to %d, so that each task and partition has input", o.Parallel, shops)
	}
	return nil
}

// Run makes the measurements in rounds. When ctx ends, it returns the figures so far.
func Run(ctx context.Context, o Options) (r *Results, err error) {
	b := &bench{Options: o, inputs: map[string]string{}}
	if b.dir, err = os.MkdirTemp("", "askback-bench-"); err != nil {
		return nil, err
	}
	defer func() {
		if b.broker != nil {
			b.broker.Kill()
		}
		err = os.RemoveAll(b.dir)
	}()
	r = &Results{Options: o, Figures: map[string][]float64{}, Errors: map[string]string{}}
	for round := 1; round <= o.Repeat; round++ {
		for _, m := range measurements {
			group, who, _ := strings.Cut(m.name, "-")
			unwanted := len(o.Only) > 0 && !slices.Contains(o.Only, group) || slices.Contains(Peers, who) && !slices.Contains(o.Peers, who)
			if unwanted || r.Errors[m.name] != "" || ctx.Err() != nil {
				continue
			}
			within, cancel := context.WithTimeoutCause(ctx, patience+2*o.Duration, errors.New("the results did not come in time"))
			b.measuring = m.name
			began := time.Now()
			figure, err := m.take(b, within, m.of)
			if cancel(); err == nil {
				r.Figures[m.name] = append(r.Figures[m.name], figure)
				fmt.Fprintf(o.Progress, "%-16s %d  %s %s  (%.0f s)\n", m.name, round, report.Count(figure), m.unit, time.Since(began).Seconds())
			} else if ctx.Err() == nil {
				r.Errors[m.name] = err.Error()
				fmt.Fprintf(o.Progress, "%-16s %d  %v\n", m.name, round, err)
			}
		}
	}
	r.Rows = rows(r.Figures)
	return r, nil
}

// rows divides only figures of the same round. A rate of 0 is that of a run too short to have one.
func rows(figures map[string][]float64) (all []Row) {
	for _, t := range targets {
		var values []float64
		for round, v := range figures[t.of] {
			if by := figures[t.by]; t.by == "" {
				values = append(values, v)
			} else if round < len(by) && min(v, by[round]) > 0 {
				values = append(values, v/by[round])
			}
		}
		if len(values) == 0 {
			continue
		}
		row := Row{t.title, median(values), slices.Min(values), slices.Max(values), t.must, t.goal, "neither"}
		if better := t.goal - t.must; (row.Median-t.goal)*better >= 0 {
			row.Reached = "goal"
		} else if (row.Median-t.must)*better >= 0 {
			row.Reached = "must"
		}
		all = append(all, row)
	}
	return all
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
}

// WriteTable writes the rows, and the rates of which the ratios are.
func (r *Results) WriteTable(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(t, "measure\tmedian\trange\tmust\tgoal\treached")
	for _, row := range r.Rows {
		fmt.Fprintf(t, "%s\t%.2f\t%.2f to %.2f\t%g\t%g\t%s\n", row.Title, row.Median, row.Low, row.High, row.Must, row.Goal, row.Reached)
	}
	fmt.Fprintln(t)
	for _, m := range measurements {
		if failed := r.Errors[m.name]; failed != "" {
			first, _, _ := strings.Cut(failed, "\n")
			fmt.Fprintf(t, "%s\t%s\n", m.name, first)
		} else if figures := r.Figures[m.name]; len(figures) > 0 && slices.Contains([]string{"lines/s", "records/s"}, m.unit) {
			fmt.Fprintf(t, "%s\t%s %s\n", m.name, report.Count(median(figures)), m.unit)
		}
	}
	return t.Flush()
}
