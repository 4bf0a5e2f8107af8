package peers

import (
	"context"
	"os/exec"
	"strconv"
)

// flinkCDC is the system of a CDCJob.
const flinkCDC = "flinkcdc"

// A CDCJob is a job of Flink SQL in a PostgreSQL on loopback. It joins the tables orders and shops, and
// keeps the sum of each region in the table totals. Its Main.java has the columns.
type CDCJob struct {
	Scratch  string // a directory for Flink's files, which the caller removes
	Port     int
	User     string // the password is that of the variable PGPASSWORD
	Parallel int    // tasks of each operator
}

// Command is as KafkaJob.Command. The caller reads the table totals.
func (j CDCJob) Command(ctx context.Context) (*exec.Cmd, error) {
	return command(ctx, flinkCDC, "Main", j.Scratch, []string{"-Xms4g", "-Xmx4g", "-XX:+AlwaysPreTouch"},
		"--port", strconv.Itoa(j.Port), "--user", j.User, "--parallel", strconv.Itoa(j.Parallel))
}
