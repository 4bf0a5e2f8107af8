package bench

import (
	"cmp"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/bench/retail"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
	"github.com/askback/askback/internal/testkit/kafkatest/broker"
)

// connectorsOptions are the flags that its results record.
type connectorsOptions struct {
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
}

// What --only and --peers choose from.
var (
	connectorGroups = []string{"file", "kafka", "latency", "idle", "memory", "quiet", "trickle"}
	kafkaPeers      = []string{"flink", "streams"}
)

// connectorLoads give one figure in each round. A name begins with its group.
var connectorLoads = []struct {
	name, unit string
	take       func(t ordersTrial, system string) float64
	system     string // the kind of Askback's job, or a peer
}{
	{"file-askback", "lines/s", ordersTrial.fileRate, "read"},
	{"file-loop", "lines/s", ordersTrial.fileRate, "loop"},
	{"file-logged", "lines/s", ordersTrial.fileRate, "logged"},
	{"kafka-askback", "records/s", ordersTrial.kafkaRate, "kafka"},
	{"kafka-flink", "records/s", ordersTrial.kafkaRate, peers.FlinkKafka},
	{"kafka-streams", "records/s", ordersTrial.kafkaRate, peers.KafkaStreams},
	{"latency-p99", "ms", ordersTrial.latency, ""},
	{"idle-kafka", "ms/s", ordersTrial.idle, "kafka"},
	{"idle-follow", "ms/s", ordersTrial.idle, "follow"},
	{"idle-jetstream", "ms/s", ordersTrial.idle, "jetstream"},
	{"memory-kafka", "MiB", ordersTrial.memory, "kafka"},
	{"memory-follow", "MiB", ordersTrial.memory, "follow"},
	{"quiet-cpu", "ms/s", ordersTrial.quiet, "lines"},
	{"trickle-memory", "times its input", ordersTrial.trickle, trickleJob},
	{"trickle-disk", "times its input", ordersTrial.trickle, trickleDiskJob},
}

var connectorTargets = []target{
	{what: "JSON file, ÷ a plain loop", must: 3.5, goal: 6, needs: []string{"file-askback", "file-loop"}},
	{what: "JSON file, logged ahead ÷ not", must: 0.6, goal: 0.85, needs: []string{"file-logged", "file-askback"}},
	{what: "Kafka to Kafka, ÷ Flink", must: 2.5, goal: 5, needs: []string{"kafka-askback", "kafka-flink"}},
	{what: "Kafka to Kafka, ÷ Kafka Streams", must: 3, goal: 8, needs: []string{"kafka-askback", "kafka-streams"}},
	{what: "Kafka to Kafka, p99 in ms", must: 150, goal: 60, needs: []string{"latency-p99"}},
	{what: "idle Kafka source, CPU in ms/s", must: 8, goal: 3, needs: []string{"idle-kafka"}},
	{what: "idle followed files, CPU in ms/s", must: 8, goal: 3, needs: []string{"idle-follow"}},
	{what: "idle JetStream source, CPU in ms/s", must: 8, goal: 3, needs: []string{"idle-jetstream"}},
	{what: "many partitions, peak in MiB", must: 512, goal: 256, needs: []string{"memory-kafka"}},
	{what: "many followed files, peak in MiB", must: 512, goal: 256, needs: []string{"memory-follow"}},
	{what: "10,000 quiet files, CPU in ms/s", must: 30, goal: 15, needs: []string{"quiet-cpu"}},
	{what: "10,000 quiet files, KB written a second", must: 50, goal: 25, needs: []string{"quiet-writes"}},
	{what: "10,000 quiet files, peak in MiB", must: 200, goal: 150, needs: []string{"quiet-memory"}},
	{what: "300 orders a second, bytes written ÷ input", must: 5, goal: 1, needs: []string{"trickle-memory"}},
	{what: "the same with state on disk", must: 5, goal: 1, needs: []string{"trickle-disk"}},
}

// Connectors are the results of askback bench connectors.
type Connectors struct {
	Machine report.Machine    `json:"machine"`
	Commit  string            `json:"commit,omitempty"`
	Options connectorsOptions `json:"options"`
	// Figures has for each measurement the figure of each round.
	Figures map[string][]float64 `json:"figures"`
	// Errors says why a measurement has failed. It was not tried again.
	Errors map[string]string `json:"errors,omitempty"`
	Rows   []fullRow         `json:"rows"`
}

// A fullRow is a row whose JSON promises all fields.
type fullRow struct {
	Title   string  `json:"title"`
	Median  float64 `json:"median"`
	Low     float64 `json:"low"`
	High    float64 `json:"high"`
	Must    float64 `json:"must"`
	Goal    float64 `json:"goal"`
	Reached string  `json:"reached"` // goal, must or neither
}

// A connectorsSuite is askback bench connectors. All its measurements share one input and one job:
// orders as JSON, summed by shop and minute. This process writes the input, reads the output as a
// consumer would, and compares it with sums that it makes in a loop.
type connectorsSuite struct {
	Connectors
	profiles  string
	broker    *broker.Process
	brokerDir string
	topics    int
}

func (s *connectorsSuite) command(r *runner) *cobra.Command {
	o := &s.Options
	c := &cobra.Command{
		Use:   "connectors",
		Short: "Measure files and Kafka, beside a plain loop, Flink and Kafka Streams",
		Long: `Connectors sums JSON orders by shop and minute, exactly once, and checks the results against a sequential loop.
It prints the median of all rounds, and their range.

  file      from one file to a file, divided by a plain loop with encoding/json on one core; and with LogAhead
  kafka     from a filled topic to a topic, divided by Flink and by Kafka Streams
  latency   from when a record was due to a read_committed consumer, through two topics
  idle      processor time of a job without input: Kafka, followed files, JetStream
  memory    peak resident memory with a backlog in many partitions, and in many followed files
  quiet     processor time, writes and memory with 10,000 followed files that get one line a second in all
  trickle   bytes written for each byte of input, with windows and keyed state at 300 orders a second

It starts a Kafka on loopback, which needs Java 17 and Maven. The defaults take about an hour, and 6 GB in the
temporary directory. Nothing else should run meanwhile. Ctrl-C ends it, and the table shows the rounds so far.

The exit status is 1 if a measurement failed.`,
		Example: `  askback bench connectors
  askback bench connectors --only file,latency --repeat 5
  askback bench connectors --only kafka --peers none --profiles .`,
	}
	fl := c.Flags()
	fl.StringSliceVar(&o.Only, "only", nil, "the groups to measure: "+strings.Join(connectorGroups, ", ")+" (default: all)")
	fl.StringSliceVar(&o.Peers, "peers", kafkaPeers, `the peers of group kafka, or "none"`)
	fl.IntVar(&o.Repeat, "repeat", 3, "how many rounds to make")
	fl.DurationVar(&o.Duration, "duration", 30*time.Second, "the longest run of group kafka; "+
		"latency takes a half of it, idle a sixth, and quiet and trickle ten times as long")
	fl.IntVar(&o.Lines, "lines", 3_000_000, "orders of the groups file and memory")
	fl.IntVar(&o.Records, "records", 20_000_000, "orders of group kafka")
	fl.IntVar(&o.Partitions, "partitions", 4, "partitions of a topic, and files of group idle")
	fl.IntVar(&o.Parallel, "parallel", 2, "tasks of each operator, in all groups but file")
	fl.IntVar(&o.Rate, "rate", 10_000, "records a second of group latency")
	fl.IntVar(&o.Wide, "wide", 1000, "partitions and files of group memory")
	fl.StringVar(&s.profiles, "profiles", "", "directory for a CPU profile of each of Askback's jobs; profiling changes the figures")
	fl.BoolVar(&r.json, "json", false, "print all figures as JSON instead of the table")
	return c
}

func (s *connectorsSuite) prepare(r *runner) error {
	s.Machine, s.Commit, s.Figures, s.Errors = workloads.Machine(), workloads.Commit(), map[string][]float64{}, r.failed
	o := s.Options
	return cmp.Or(
		among("--only", o.Only, connectorGroups), among("--peers", unlessNone(o.Peers), kafkaPeers),
		atLeast("--repeat", o.Repeat, 1), atLeast("--parallel", o.Parallel, 1), atLeast("--rate", o.Rate, 1), atLeast("--duration", o.Duration, time.Second),
		require(min(o.Lines, o.Records) >= retail.MinRecords, "--lines and --records: want %d or more, so that windows close", retail.MinRecords),
		require(min(o.Partitions, o.Wide) >= o.Parallel && max(o.Partitions, o.Wide) <= retail.Shops,
			"--partitions and --wide: want from --parallel, which is %d, to %d, so that each task and partition has input", o.Parallel, retail.Shops),
	)
}

// ordersLimit bounds a measurement, with the download of Kafka and its input, beyond its duration.
const ordersLimit = 10 * time.Minute

func (s *connectorsSuite) measure(r *runner) error {
	o := s.Options
	return r.rounds(o.Repeat, func(round int) (all []measurement) {
		for _, l := range connectorLoads {
			group, who, _ := strings.Cut(l.name, "-")
			if !chosen(o.Only, group) || slices.Contains(kafkaPeers, who) && !slices.Contains(o.Peers, who) {
				continue
			}
			all = append(all, measurement{name: l.name, limit: ordersLimit + 12*o.Duration, script: func(t *trial) {
				v := l.take(ordersTrial{t, s, o}, l.system)
				s.Figures[l.name] = append(s.Figures[l.name], v)
				t.say("round %d: %s %s", round, report.Count(v), l.unit)
			}})
		}
		return all
	})
}

func (r *Connectors) scores() []score { return byRound(r.Figures).scores(connectorTargets) }

func (r Connectors) encode(w io.Writer) error {
	for _, row := range rowsOf(r.scores()) {
		r.Rows = append(r.Rows, fullRow(row))
	}
	return json.NewEncoder(w).Encode(r)
}

// print adds the rows, then the rates of which the ratios are, and the failures.
func (r *Connectors) print(p *rig.Page) {
	all := r.scores()
	for _, l := range connectorLoads {
		s := target{what: l.name, unit: l.unit}.score(r.Figures[l.name])
		if s.Why = r.Errors[l.name]; s.Why != "" {
			s.Rounds = 0
		}
		if s.Why != "" || s.Rounds > 0 && (l.unit == "lines/s" || l.unit == "records/s") {
			all = append(all, s)
		}
	}
	printScores(p, all)
	p.Line("%s", report.Origin(r.Machine, r.Commit))
}
