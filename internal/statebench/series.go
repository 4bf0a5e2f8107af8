package statebench

import "slices"

// A system runs the job in processes of its own.
type system interface {
	// settle waits until the system is prepared for a failure.
	settle() error
	// kill returns when the keyed task will take no record that is offered afterwards.
	kill() error
	// processes returns that of the keyed task, and then the others but for a standby's.
	processes() ([]int, error)
	Stop()
}

// A series is one way to run the job.
type series struct {
	name, label string
	start       func(*trial) (system, error)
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

// Series returns the names of all series.
func Series() (names []string) {
	for _, s := range allSeries {
		names = append(names, s.name)
	}
	return names
}

// seriesNamed takes one of Series.
func seriesNamed(name string) series { return allSeries[slices.Index(Series(), name)] }

// needs estimates what the state of so many keys takes.
func (s series) needs(keys int) room {
	bytes := float64(int64(keys) * entrySize)
	return room{memory: int64(s.memory * bytes), disk: int64(s.disk * bytes)}
}
