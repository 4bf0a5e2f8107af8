package daemon

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/cluster/supervisor"
	"github.com/askback/askback/internal/metrics/probe"
)

// unset is a number of bytes that no setting can have.
const unset settings.Bytes = -1

// A supervisorProgram is supervisor with the settings of its command line.
type supervisorProgram struct {
	supervisor.Config
	common
	workerMemory   settings.Bytes
	cpu, processes int
}

func newSupervisor() *supervisorProgram {
	s := &supervisorProgram{common: common{table: settings.New("supervisor")}}
	s.Slots, s.Spares, s.MaxLog = runtime.NumCPU(), true, 10<<20
	s.StopWait, s.LogFiles, s.KeepLogs = 5*time.Second, 4, 24*time.Hour
	s.workerMemory, s.processes = unset, supervisor.DefaultProcesses
	t := s.table
	AddConnection(t, &s.Connection)
	t.Add(&s.trust, settings.Setting{Name: "trust", Unit: "file", About: "the signers whose programs may run, from \"askback auth init\"; needed with --creds"})
	t.Add(&s.Name, settings.Setting{Name: "name", Unit: "name", About: "the name of this supervisor, unlike all others'; with credentials, the name that they are for", Otherwise: "the host's name"})
	t.Add(&s.Dir, settings.Setting{Name: "dir", Unit: "directory", About: "the place of programs, logins, logs and the workers' own directories", Otherwise: "/var/lib/askback as root, else ~/.local/share/askback"})
	t.Add(&s.Slots, settings.Setting{Name: "slots", About: "how many workers run here at most", Otherwise: "one for each processor"})
	t.Add(&s.cpu, settings.Setting{Name: "cpu", Unit: "percent of a core", About: "processor time that tasks here may ask for together", Otherwise: "no limit"})
	t.Add((*settings.Bytes)(&s.Memory), settings.Setting{Name: "memory", About: "memory that tasks here may ask for together", Otherwise: "no limit"})
	t.Add(&s.workerMemory, settings.Setting{Name: "worker-memory", About: "memory of a worker none of whose operators declares a demand; 0 is no limit", Otherwise: "nine tenths of the host's or the container's memory, or all of --memory, divided by the slots"})
	t.Add(&s.processes, settings.Setting{Name: "worker-processes", About: "how many processes and threads a worker may have"})
	t.Add(&s.Tags, settings.Setting{Name: "tags", About: "the properties of this host, for topologies that require them"})
	t.Add(&s.Detection, settings.Setting{Name: "detection", About: "the time without a heartbeat after which a worker is killed and started again", Otherwise: "3s, or nimbus's if that is longer"})
	t.Add(&s.StopWait, settings.Setting{Name: "stop-wait", About: "how long a worker may take to stop by itself before it is killed"})
	t.Add(&s.Spares, settings.Setting{Name: "spare-workers", About: "keep a spare process beside each worker, which waits without tasks and is the next worker at once if this one dies"})
	t.Add(&s.StopWorkers, settings.Setting{Name: "stop-workers", About: "stop all workers when the supervisor stops; otherwise they run on, and its next run adopts them"})
	t.Add(&s.RunAs, settings.Setting{Name: "run-as", Unit: "user", About: "the user that workers run as. A supervisor that is not root can name its own only, also by number, and must if it has credentials, which workers can then read", Otherwise: "askback-worker if there is one, else nobody"})
	t.Add(&s.Cgroup, settings.Setting{Name: "cgroup", Unit: "directory, or none", About: "cgroup v2 directory below which each worker has its own", Otherwise: "the supervisor's own, or as a service of systemd that of askback-workers.service; rlimits where that cannot be used"})
	t.Add(&s.SecretsKey, settings.Setting{Name: "secrets-key", Unit: "file", About: "the file secrets.seed from \"askback auth init\", which opens the secrets of topologies; without it, those that have any are not started here"})
	t.Add((*settings.Bytes)(&s.MaxLog), settings.Setting{Name: "max-log", About: "how long the file with a worker's output becomes before a new one is begun"})
	t.Add(&s.LogFiles, settings.Setting{Name: "log-files", About: "how many older files of a worker's output are kept"})
	t.Add(&s.KeepLogs, settings.Setting{Name: "keep-logs", About: "how long the output of an ended worker is kept"})
	s.addReports(t)
	return s
}

// SupervisorCommand returns the program supervisor.
func SupervisorCommand() *cobra.Command {
	s := newSupervisor()
	return command(&cobra.Command{
		Use:   "supervisor",
		Short: "Starts and stops the workers of one host",
		Long: `Supervisor runs the workers that nimbus places on this host: it fetches their program, checks its signature, starts it
with a clean environment and limits, starts it again when it dies, and keeps its output. Workers outlive it: stopped and
started again, it adopts them (--stop-workers changes that).

Run as root it makes workers another user, which can read neither its keys nor your files. It needs Linux 5.10 or
newer.`,
		Example: `  supervisor --dir ./data                       with "askback server" on this machine
  supervisor --server tls://n1:4222,tls://n2:4222 --ca ca.pem --creds supervisor-host-1.creds --trust trust --name host-1
  supervisor --config /etc/askback/supervisor.yaml`,
		RunE: func(cmd *cobra.Command, _ []string) error { return s.run(cmd.Context(), cmd.ErrOrStderr()) },
	}, s.table)
}

func (s *supervisorProgram) run(ctx context.Context, logs io.Writer) (err error) {
	program, err := s.program(logs)
	if err != nil {
		return Usage(err)
	}
	defer announce(ctx, s.Log, s.Expiries)()
	answers := probe.Handlers{Ready: supervisorReady(program), Metrics: supervisorMetrics(program)}
	return s.serve(ctx, answers, func() bool { return program.Health().Reason == "" }, program.Run)
}

// program makes the program of the settings. An error is one of these.
func (s *supervisorProgram) program(logs io.Writer) (made *supervisor.Supervisor, err error) {
	if s.Log, s.Trust, err = s.resolve(&s.Connection, logs); err != nil {
		return nil, err
	}
	if s.Slots < 1 {
		return nil, fmt.Errorf("%w: slots is %d: want 1 or more; a supervisor without slots runs no worker", settings.ErrValue, s.Slots)
	}
	if s.Dir == "" {
		if s.Dir, err = dataDir(); err != nil {
			return nil, err
		}
	}
	s.CPU, s.Processes = int64(s.cpu), int64(s.processes)
	switch s.workerMemory {
	case unset:
	case 0:
		s.WorkerMemory = -1
	default:
		s.WorkerMemory = int64(s.workerMemory)
	}
	s.Expiries = s.ownExpiries(s.Log, s.Connection, func() string { return "supervisor " + made.Name() })
	return supervisor.New(s.Config)
}

// dataDir returns where data is kept that no setting puts elsewhere.
func dataDir() (string, error) {
	if os.Geteuid() == 0 {
		return "/var/lib/askback", nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".local", "share", "askback"), err
}
