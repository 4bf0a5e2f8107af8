package main

// This file decides which tests run when, and at what length. Packages are named by their directories.

// quickSuite is the README's test command. It runs a sample of the seeds.
const quickSuite = "go test -tags quick " +
	"./internal/sim/... ./stream ./internal/tests/tables ./backtrack ./examples/storm"

// sweeps are the tests of the quick suite that the check repeats at full length.
var sweeps = map[string][]string{
	"internal/sim": {
		"TestSweep", "TestOneCrash", "TestPartitions", "TestCoordinator", "TestHandovers", "TestTrouble",
		"TestTimeBugs", "TestTypedBugs", // they are short, and depend on the encoding of a snapshot
	},
	"internal/sim/clustersim": {"TestSweep", "TestRestores", "TestTrouble"},
}

// sampled are the packages that run a sample of their seeds, and all of them only at night.
var sampled = []string{
	"stream", "internal/tests/tables", "internal/tests/results", "internal/tests/jobs",
	"connect/files/internal/filesink",
}

// atNight are the tests and subtests that only the nightly run pays for.
var atNight = map[string][]string{
	// Benchmarks, and their peers in Java.
	"bench":       {"TestContenders", "TestFaults"},
	"bench/peers": {"TestBuild", "TestNexmarkInFlink", "TestNexmarkInJet", "TestWordCountInJet"},
	"cmd/askback": {
		"TestBenchConnectors", "TestBenchLife", "TestBenchScores", "TestBenchSecured", "TestBenchState",
		"TestBenchTables", "TestReproducible",
	},
	// Builds of a release.
	"internal/tools/release": {"TestReleaseIsTheCommit", "TestStandsAlone"},
	// Faults that occupy the whole machine, and whole clusters for a chart or a page of the manual.
	clusterTests: {"TestStarved", "TestStandbys/disk_host", "TestChart", "TestChartIsolatesWorkers", "TestKeys"},
	// The same for a job, and the longest story of tables.
	"internal/tests/jobs": {"TestJobChart", "TestTablesUnderPgbench"},
	// Other makers' programs, which cost more than what they check.
	"connect/kafka":    {"TestDebeziumEngine", "TestDebeziumEngineSnapshots"},
	"connect/postgres": {"TestFollowPgUpgrade", "TestFollowPgUpgradeWhileStopped"},
	"format/avro":      {"TestAgreesWithConfluent"},
}

const clusterTests = "internal/tests/clustertest"

// greedy are the tests that need the whole machine. They run last, with no other package beside them.
var greedy = map[string][]string{clusterTests: {"TestStandbys", "TestStarved"}}

// longest are the packages that begin first, so that none of them runs alone at the end.
var longest = []string{
	clusterTests, "internal/tests/jobs", "connect/postgres", "cmd/askback", "connect/kafka", "connect/files",
	"internal/compat", "internal/tests/manual", "internal/tests/results", "internal/local", "connect/jetstream",
	"format/avro", "internal/tests/sinktest", "connect/httpsink", "format/parquet",
	"internal/sim", "internal/sim/clustersim", "internal/executor",
}

// patient are the packages whose system tests mostly wait.
var patient = []string{
	"internal/cluster/natscluster", "internal/cluster/nimbus", "internal/savepoint/natsstore",
	"internal/savepoint/s3store", "internal/connector/bucket", "connect/s3", "internal/tools/check",
}

// raced are the packages that start goroutines, and so run under the race detector.
var raced = []string{
	"./channel", "./bolt/...", "./spout/...", "./state/disk", "./examples/service",
	"./connect", "./connect/files/internal/...", "./connect/httpsink", "./connect/jetstream", "./connect/journal",
	"./connect/kafka", "./connect/natskv", "./connect/natssink", "./connect/postgres/...", "./connect/s3",
	"./internal/local", "./internal/task/...", "./internal/executor/...", "./internal/operator/lookup/...",
	"./internal/transport/...", "./internal/checkpoint/...",
	"./internal/cluster/artefact", "./internal/cluster/beat", "./internal/cluster/client", "./internal/cluster/daemon",
	"./internal/cluster/election", "./internal/cluster/history", "./internal/cluster/natscluster",
	"./internal/cluster/nimbus", "./internal/cluster/supervisor", "./internal/cluster/worker",
}

// racedAtNight are added at night. They start no goroutines of their own, or only test others.
var racedAtNight = []string{"./connect/...", "./internal/cluster/...", "./examples/..."}

// bulky are tests of size limits, and long tables of cases. The race detector makes each ten times as costly, and
// smaller tests start the same goroutines, so it runs these only at night.
var bulky = []string{
	"TestPushOf22MB", "TestPack", "TestLargeRestore", "TestUnfinishedConnectionsMemory", "TestLongValues",
	"TestKillsWithinACall", "TestOneDamagedReplica", "TestFilePowerCutAnywhere", "TestConformanceByLeader",
	// State on disk.
	"TestBackends", "TestAbsentKeysAreNotRead", "TestChangelogStaysShort", "TestLoansLastForACall",
	"TestUndoneCallsLeaveNoTrace",
	// Kafka.
	"TestMirrorReconciles", "TestSinkConformsOnFake", "TestBoundedSourceConformsOnFake", "TestSourceOnFake",
	"TestTableHeals", "TestTopicsChangeOnFake", "TestSinkFailsOnRecreatedTopic", "TestLoginsOnFake", "TestDebezium",
	// JetStream, and HTTP.
	"TestOverlapInALongGap", "TestExactBeyondTheWindow", "TestHolesFromBefore", "TestLoginPageIsNoDelivery",
}
