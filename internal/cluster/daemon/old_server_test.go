package daemon_test

import (
	"errors"
	"testing"

	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natscheck"
)

func TestServerWithABypassIsRefused(t *testing.T) {
	url := natstest.PretendSecured(t, "2.15.2")
	for _, err := range []error{
		run(t.Context(), daemon.NimbusCommand(), "--server", url),
		run(t.Context(), daemon.SupervisorCommand(), "--server", url, "--dir", t.TempDir(), "--cgroup", "none"),
	} {
		if !errors.Is(err, natscheck.ErrTooOld) {
			t.Error(err)
		}
	}
}
