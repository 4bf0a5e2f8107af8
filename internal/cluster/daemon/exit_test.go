package daemon

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// A wrong command line or setting ends nimbus and supervisor with status 2.
func TestExitStatus(t *testing.T) {
	nowhere := filepath.Join(t.TempDir(), "none.yaml")
	for _, c := range []struct {
		program func() *cobra.Command
		args    string
	}{
		{NimbusCommand, "--nope"}, {NimbusCommand, "extra"}, {NimbusCommand, "--detection x"}, {NimbusCommand, "--detection 1ms"},
		{NimbusCommand, "--log-level loud"}, {NimbusCommand, "--name a.>"}, {NimbusCommand, "--config " + nowhere}, {NimbusCommand, "--server x"},
		{NimbusCommand, "--server nats://192.0.2.1:4222"}, {NimbusCommand, "--prefix a.b"}, {NimbusCommand, "--task-log-size 5"},
		{SupervisorCommand, "--nope"}, {SupervisorCommand, "extra"}, {SupervisorCommand, "--slots 0"}, {SupervisorCommand, "--memory lots"},
		{SupervisorCommand, "--tags a.b --dir " + t.TempDir()}, {SupervisorCommand, "--config " + nowhere},
	} {
		cmd := c.program()
		cmd.SetArgs(strings.Fields(c.args))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := Execute(t.Context(), cmd); err == nil || exitStatus(err) != 2 {
			t.Errorf("%s %s: status %d, %v", cmd.Name(), c.args, exitStatus(err), err)
		}
	}
}
