package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/msgid"
)

// Errors of New and Run.
var (
	// ErrConfig: a setting that cannot be. The message names it.
	ErrConfig = errors.New("invalid setting")
	// ErrInUse: another supervisor uses the directory. Stop it, or choose another Dir.
	ErrInUse = errors.New("the directory is in use by another supervisor")
	// ErrSystem: the system lacks a feature that a supervisor needs.
	ErrSystem = errors.New("needs Linux 5.10 or newer")
)

// A Config configures a supervisor. Dir must be set.
type Config struct {
	Connection natscluster.Connection
	// Name is the supervisor's, unique in the cluster; default the host's name.
	Name string
	// Dir keeps programs, logins, logs and the workers' own directories.
	Dir string
	// Slots is how many workers there may be; default one for each CPU.
	Slots int
	// CPU for all workers together, in percent of a core; 0: placement has no limit.
	CPU int64
	// Memory for all workers together, in bytes; 0: placement has no limit.
	Memory int64
	// Tags may be asked for by topologies.
	Tags []string
	// Detection is after how long without a heartbeat a worker is taken for hung; default the longest of
	// nimbus's own, and cluster.MostDetection until that is known.
	Detection time.Duration
	// StopWait is the time that a worker has to end by itself before it is killed; default 5 s.
	StopWait time.Duration
	// StopWorkers stops all workers when Run ends. By default they live on, and the next run adopts them.
	StopWorkers bool
	// WorkerMemory is the memory, in bytes, of a worker none of whose operators declares a demand; default Memory, or nine
	// tenths of the host's or the container's, divided by Slots, and at least 256 MiB. Negative: no limit.
	WorkerMemory int64
	// Processes is how many processes and threads a worker may have; default 4096. Where no cgroup counts them, the
	// processes of the workers' user are limited to as many for each slot, together.
	Processes int64
	// Spares has one more process of each worker's program wait beside it, to be the next worker at once.
	Spares bool
	// RunAs is the user that workers run as. Default, when the supervisor runs as root: askback-worker if there is one,
	// else nobody. A supervisor that is not root runs workers as its own user only; if it has credentials, RunAs must name
	// that user, since workers can then read them.
	RunAs string
	// Cgroup is the cgroup v2 directory below which each worker has its own; default the supervisor's own cgroup, or
	// that of askback-workers.service if the supervisor is a service of systemd. If that
	// cannot be used, or lacks the controllers memory and cpu, limits are rlimits. "none" is no cgroups, and rlimits.
	Cgroup string
	// Trust decides whose artefacts may run; the zero value is an open cluster, which runs everybody's.
	Trust artefact.Trust
	// SecretsKey is the file with the seed that opens the secrets of topologies. Without it, topologies that have secrets
	// are not started here.
	SecretsKey string
	// Expiries returns the ends of its own files; nil: it has none.
	Expiries func() []cluster.Expiry `json:"-"`
	// MaxLog is how long a worker's output becomes before it is rotated, in bytes; default 10 MiB.
	MaxLog int64
	// LogFiles is how many rotated files of a worker are kept; default 4.
	LogFiles int
	// KeepLogs is how long the output of a worker is kept that is not wanted any more; default 24 h.
	KeepLogs time.Duration
	Log      *zap.Logger // default: no log
}

func (c *Config) check() error {
	bad := func(format string, args ...any) error {
		return fmt.Errorf("%w: %w", ErrConfig, fmt.Errorf(format, args...))
	}
	if c.Name == "" {
		host, _ := os.Hostname()
		c.Name = cluster.AsName(cmp.Or(host, "supervisor"), msgid.MaxName)
	}
	if err := cluster.CheckName("supervisor", c.Name, msgid.MaxName); err != nil {
		return bad("Name: %w", err)
	}
	for _, tag := range c.Tags {
		if err := cluster.CheckName("tag", tag, msgid.MaxName); err != nil {
			return bad("Tags: %w", err)
		}
	}
	if c.Dir == "" {
		return bad("Dir is not set: name a directory that only supervisors write to")
	}
	dir, err := filepath.Abs(c.Dir)
	if err != nil {
		return bad("Dir: %w", err)
	}
	c.Dir = dir
	if c.Slots < 0 || c.CPU < 0 || c.Memory < 0 || c.Processes < 0 || c.MaxLog < 0 || c.LogFiles < 0 || c.KeepLogs < 0 || c.StopWait < 0 {
		return bad("--slots, --cpu, --memory, --worker-processes, --max-log, --log-files, --keep-logs and " +
			"--stop-wait are 0 or more")
	}
	if c.Processes > 0 && c.Processes < leastProcesses {
		return bad("--worker-processes is %d: want at least %d, which the Go runtime's threads need", c.Processes, leastProcesses)
	}
	if c.Detection != 0 && c.Detection < 2*cluster.HeartbeatEvery {
		return bad("Detection is %v: want at least %v", c.Detection, 2*cluster.HeartbeatEvery)
	}
	c.Slots = cmp.Or(c.Slots, runtime.NumCPU())
	c.WorkerMemory = cmp.Or(c.WorkerMemory, DefaultWorkerMemory(c.Memory, c.Slots))
	c.Processes = cmp.Or(c.Processes, DefaultProcesses)
	c.StopWait = cmp.Or(c.StopWait, 5*time.Second)
	c.MaxLog = cmp.Or(c.MaxLog, 10<<20)
	c.LogFiles = cmp.Or(c.LogFiles, 4)
	c.KeepLogs = cmp.Or(c.KeepLogs, 24*time.Hour)
	if c.Log == nil {
		c.Log = zap.NewNop()
	}
	return nil
}

// Bounds of the processes of a worker.
const (
	DefaultProcesses = 4096
	leastProcesses   = 64
)

// DefaultWorkerMemory is that of Config.WorkerMemory, for workers that have an amount of memory together; 0 is the host's.
// It is -1, no limit, where the host's memory is not known.
func DefaultWorkerMemory(together int64, slots int) int64 {
	if together == 0 {
		together = hostMemory() / 10 * 9
	}
	if together == 0 {
		return -1
	}
	return max(together/int64(max(slots, 1)), 256<<20) &^ (1<<20 - 1)
}
