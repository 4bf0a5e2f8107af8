package natscheck_test

import (
	"errors"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natscheck"
)

func TestVersion(t *testing.T) {
	for version, old := range map[string]bool{
		"1.12.0": true, "2.10.29": true, "v2.10.0": true, "2.11.0": false, "2.12.1-RC.1": false, "3.0.0": false, "main": false,
	} {
		nc, err := nats.Connect(natstest.Pretend(t, version))
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		if err := natscheck.Version(nc); errors.Is(err, natscheck.ErrTooOld) != old {
			t.Errorf("version %s: %v, want too old: %v", version, err, old)
		}
	}
}
