package manual_test

import (
	"strings"
	"testing"

	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
)

// The strategies in docs/guides/connect.md and the errors in kafka.md are those of the code.
func TestKafkaSinkPage(t *testing.T) {
	page := connectPage(t, "kafka")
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
	for _, text := range []string{"committed records hang", "hangs at offset", "A hanging transaction"} {
		if !strings.Contains(page, text) || !strings.Contains(source, text) {
			t.Errorf("the page or the errors lack %q", text)
		}
	}
}
