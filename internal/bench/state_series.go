package bench

import (
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
)

// A series is one way to run the job.
type series struct {
	name, label string
	start       func(*stateTrial) stateSystem
	onDisk      bool
	cached      bool // its budget holds all state, and it is not killed
	standby     bool
	flink       bool
	// Estimates of what it needs for each byte of keys and values.
	memory, disk float64
	// Its line in the chart.
	colour, dashes string
}

// Names of series.
const (
	inMemory      = "memory"
	onDisk        = "disk"
	diskCached    = "disk-cached"
	memoryWorker  = "memory-worker"
	diskWorker    = "disk-worker"
	memoryStandby = "memory-standby"
	diskStandby   = "disk-standby"
	flinkHeap     = "flink-heap"
	flinkRocksDB  = "flink-rocksdb"
)

var allSeries = []series{
	{name: inMemory, label: "memory, task killed", start: startLocal, memory: 3.5, disk: 3, colour: "#0072b2"},
	{name: onDisk, label: "disk, task killed", start: startLocal, onDisk: true, disk: 4, colour: "#c0392b"},
	{name: diskCached, start: startLocal, onDisk: true, cached: true, memory: 8, disk: 4},
	{name: memoryWorker, label: "memory, worker killed", start: startCluster, memory: 3.5, disk: 3, colour: "#0072b2", dashes: "2 4"},
	{name: diskWorker, label: "disk, worker killed", start: startCluster, onDisk: true, disk: 4, colour: "#c0392b", dashes: "2 4"},
	{name: memoryStandby, label: "memory + standby, worker killed", start: startCluster, standby: true, memory: 6, disk: 3, colour: "#00875f"},
	{name: diskStandby, label: "disk + standby, worker killed", start: startCluster, onDisk: true, standby: true, disk: 5, colour: "#c77c00"},
	{name: flinkHeap, label: "Flink heap, task killed", start: startFlink, flink: true, memory: 6, disk: 4.5, colour: "#777777", dashes: "7 4"},
	{name: flinkRocksDB, label: "Flink RocksDB, task killed", start: startFlink, flink: true, onDisk: true, disk: 3.5, colour: "#222222", dashes: "7 4"},
}

// seriesNames returns the names of all series.
func seriesNames() (names []string) {
	for _, s := range allSeries {
		names = append(names, s.name)
	}
	return names
}

// needs estimates what the state of so many keys takes.
func (s series) needs(keys int) room {
	bytes := float64(int64(keys) * entrySize)
	return room{memory: int64(s.memory * bytes), disk: int64(s.disk * bytes)}
}

// A stateSystem runs the job in processes of its own.
type stateSystem struct {
	// settle waits until the system is prepared for a failure.
	settle func()
	// kill returns when the keyed task will take no record that is offered afterwards.
	kill func()
	// processes returns that of the keyed task, and then the others but for a standby's.
	processes func() []int
	// profile is optional. It writes two files about the keyed task's process: its CPU during a
	// phase, and its heap afterwards. The length is 0 if it is not known beforehand.
	profile func(cpu, heap string, length time.Duration, phase func())
}

// startLocal starts a local run, with its embedded server.
func startLocal(t *stateTrial) stateSystem {
	c := t.startJob(t.job())
	return stateSystem{
		settle:    func() {},
		kill:      func() { c.request(killRequest) },
		processes: func() []int { return []int{c.PID()} },
		profile: func(cpu, heap string, _ time.Duration, phase func()) {
			c.request(profileRequest, cpu)
			phase()
			c.request(heapRequest, heap)
		},
	}
}

// startFlink starts a MiniCluster.
func startFlink(t *stateTrial) stateSystem {
	const ownHeap = 512 << 20 // beside that for state
	c := t.start(peers.StateJob{Scratch: t.dir, Observer: t.address, Heap: ownHeap + t.need.memory, RocksDB: t.job().Budget}.Command(t.ctx))
	return stateSystem{
		settle:    func() { c.request("checkpoint") }, // so that a failure repeats no earlier phase
		kill:      func() { c.request("kill") },
		processes: func() []int { return []int{c.PID()} },
	}
}

// startCluster runs the job in a worker.
func startCluster(t *stateTrial) stateSystem {
	d := t.deploy(twoHosts, t.job(), client.Submission{TaskLogSize: t.free.disk})
	var worker, killed int
	return stateSystem{
		settle: func() { worker = d.locate(killed, t.series.standby) },
		kill: func() {
			killed = worker
			t.check(syscall.Kill(worker, syscall.SIGKILL))
		},
		processes: func() []int {
			worker = d.locate(killed, false)
			return append([]int{worker}, slices.Concat(d.pids...)...)
		},
		profile: d.profile,
	}
}

// locate waits until the keyed task has a worker other than one that was killed, and optionally
// until the standbys have caught up. It returns the worker's process.
func (d *deployment) locate(killed int, standby bool) (pid int) {
	d.await("the job's workers and standbys", func() bool {
		is := d.describe()
		pid = 0
		for _, w := range is.Workers {
			if w.Heartbeat == nil || w.Heartbeat.PID == killed {
				return false
			}
			if slices.Contains(w.Tasks, keyedTask) {
				pid = w.Heartbeat.PID
			}
		}
		lags := func(s cluster.StandbyStatus) bool { return !s.Ready || s.Lag > time.Second }
		return pid > 0 && (!standby || len(is.Standbys) > 0 && !slices.ContainsFunc(is.Standbys, lags))
	})
	return pid
}

// profile takes no CPU profile of a phase of unknown length, since a worker must be told that.
func (d *deployment) profile(cpu, heap string, length time.Duration, phase func()) {
	take := func(kind, file string) {
		reply, err := d.client.Profile(d.ctx, d.job, keyedTask, profile.Query{Kind: kind, Duration: min(length, profile.MaxDuration)})
		d.check(err)
		d.check(os.WriteFile(file, reply.Profile, 0o644))
	}
	var both sync.WaitGroup
	if both.Go(phase); length > 0 {
		both.Go(func() { take(profile.CPU, cpu) })
	}
	both.Wait()
	take(profile.Heap, heap)
}
