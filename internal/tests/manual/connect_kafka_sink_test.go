package manual_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// The tables of strategies and of errors in docs/connect/kafka-sink.md are those of the code.
func TestKafkaSinkPage(t *testing.T) {
	page := connectPage(t, "kafka-sink")
	sink := func() *kafka.Producer[string] {
		return kafka.Sink(kafka.Config{Brokers: []string{"127.0.0.1:1"}}, format.Text(), "out")
	}
	for _, under := range strategy.All() {
		row := regexp.MustCompile("(?m)^\\|[^|]*`" + under.String() + "`[^|]*\\|(.*)").FindStringSubmatch(page)
		if row == nil {
			t.Fatalf("no row for %v", under)
		}
		for i, sink := range []stream.Sink[string]{sink(), sink().AtLeastOnce()} {
			top := stream.New("t")
			stream.To(stream.From(top, "in", stream.Slice("")), "out", sink)
			_, err := askback.Plan(top, askback.WithStrategy(under))
			if says := strings.TrimSpace(strings.Split(row[1], "|")[i]); (says == "rejected") != (err != nil) {
				t.Errorf("%v, column %d says %q; the error is %v", under, i+1, says, err)
			}
		}
	}
	var source string
	for _, file := range append(glob(t, root, "connect", "kafka", "*.go"), glob(t, root, "internal", "connector", "sink", "*.go")...) {
		if !strings.HasSuffix(file, "_test.go") {
			source += read(t, file)
		}
	}
	_, table, _ := strings.Cut(page, "## Common errors")
	for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)`").FindAllStringSubmatch(table, -1) {
		if !strings.Contains(source, m[1]) {
			t.Errorf("no error says %q", m[1])
		}
	}
}
