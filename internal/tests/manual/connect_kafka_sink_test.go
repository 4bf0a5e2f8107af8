package manual_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
)

// The strategies in docs/guides/connect.md and the errors in kafka-sink.md are those of the code.
func TestKafkaSinkPage(t *testing.T) {
	page := connectPage(t, "kafka-sink")
	sink := func() *kafka.Producer[string] {
		return kafka.Sink(kafka.Config{Brokers: []string{"127.0.0.1:1"}}, format.Text(), "out")
	}
	checkStrategies[string](t, "Kafka, S3", sink())
	checkStrategies[string](t, "Kafka, S3 with `AtLeastOnce`", sink().AtLeastOnce())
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
