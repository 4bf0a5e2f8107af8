//go:build unix

package kafka_test

import (
	"testing"

	"github.com/askback/askback/internal/testkit/kafkatest"
)

func TestMain(m *testing.M) { kafkatest.Main(m) }
