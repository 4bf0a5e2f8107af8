package house

import (
	"iter"
	"path"
	"slices"
	"strings"
	"testing"
)

// layers lists the packages from the bottom up. A package imports only from its own layer and those below it. It is
// in the layer that names the longest prefix of its path. The root package is called ".".
var layers = []struct{ name, prefixes string }{
	{"base", "internal/base internal/stored internal/library msgid strategy decimal"},
	{"data", "internal/codec internal/row internal/eventtime internal/keyed internal/savepoint tuple state"},
	{"contract", `internal/operator/contract internal/connector/gather internal/connector/source/reading
		internal/connector/source/position internal/connector/source/ending internal/task/guard
		internal/status/facts internal/status/refusals internal/bridge bolt spout`},
	{"operator", "internal/operator topology stream table"},
	{"connector", "internal/connector internal/savepoint/s3store connect format"},
	{"runtime", `internal/transport internal/checkpoint internal/recovery internal/task internal/executor
		internal/status internal/replay internal/savepoint/natsstore channel backtrack`},
	{"job", "internal/lifecycle internal/inspect stream/streamtest"},
	{"cluster", "internal/cluster"},
	{"ui", "internal/web internal/metrics internal/cluster/daemon"},
	{"local", "internal/local internal/jobdir . cli faults connect/connecttest"},
	{"dev", `internal/sim internal/compat internal/testkit internal/tests internal/tools internal/bench
		internal/report bench cmd examples tools`},
}

// upward are the imports that break the order of the layers. Add none.
var upward = map[string][]string{
	"connect/jetstream": {"internal/transport/jsapi", "internal/transport/natscheck"},
	"connect/journal":   {"internal/transport/jsapi", "internal/transport/natscheck"},
	"connect/natskv":    {"internal/transport/jsapi", "internal/transport/natscheck"},
	"connect/natssink":  {"internal/transport/natscheck"},
	"internal/executor": {"internal/lifecycle"},
	"internal/task":     {"internal/lifecycle"},
}

// machines decide and do not act: time reaches them as a tick, chance as a seed, and the rest as an event. Their
// tests are free.
var machines = []string{
	"internal/recovery", "backtrack", "internal/recovery/ack", "internal/recovery/acker",
	"internal/recovery/acker/tracking", "internal/recovery/barrier", "internal/recovery/none",
	"internal/cluster/schedule", "internal/lifecycle",
}

// notForMachines are packages of the standard library by which a machine could reach beyond itself.
var notForMachines = []string{
	"context", "crypto/rand", "io/fs", "math/rand", "math/rand/v2", "net", "os", "runtime", "sync",
	"sync/atomic", "syscall", "time",
}

// natsUsers are the places where NATS may be imported, besides tests.
var natsUsers = []string{
	"internal/transport/natschan", "internal/checkpoint/natslog", "connect/jetstream",
	"connect/journal", "bench", "internal/cluster/natscluster", "internal/cluster/artefact",
	"internal/cluster/secret", "internal/cluster/auth", "internal/cluster/nimbus",
	"internal/cluster/supervisor", "internal/cluster/worker", "internal/cluster/client",
	"internal/cluster/standin", "cmd", "internal/testkit/natstest", "internal/transport/natscheck", "internal/transport/jsapi",
	"internal/tests/clustertest/hostile", "internal/compat/scenario", "internal/cluster/election",
	"internal/transport/localkey", "connect/natskv", "connect/natssink", "examples/requests",
	"internal/metrics", "internal/connector/localrun", "internal/bench", "internal/savepoint/natsstore",
}

// pure are packages that decide or describe, with all of ours that each may import besides internal/stored.
// They import no NATS. Their tests are free.
var pure = map[string][]string{
	"internal/cluster":                 {"msgid", "internal/status", "internal/base/build", "internal/status/health", "internal/eventtime", "internal/savepoint", "internal/lifecycle"},
	"internal/cluster/schedule":        {"msgid"},
	"internal/cluster/lease":           {"internal/cluster"},
	"internal/cluster/follow":          {"internal/cluster/lease"},
	"internal/cluster/nimbus/core":     {"msgid", "internal/status", "internal/cluster", "internal/cluster/schedule", "internal/lifecycle", "internal/status/health", "internal/status/facts", "internal/base/numeral"},
	"internal/cluster/nimbus/loop":     {"internal/cluster", "internal/cluster/nimbus/core"},
	"internal/cluster/supervisor/core": {"msgid", "internal/cluster"},
	"internal/sim/clustersim": {
		"msgid", "internal/status", "internal/sim/seeds", "internal/cluster", "internal/cluster/lease", "internal/cluster/follow", "internal/cluster/nimbus/core", "internal/cluster/nimbus/loop",
		"internal/cluster/supervisor/core", "internal/cluster/worker/core", "internal/savepoint", "internal/lifecycle",
	},
	"internal/cluster/worker/core": {"msgid", "internal/cluster"},
	"internal/cluster/view":        {"msgid", "internal/status", "internal/base/build", "internal/cluster", "internal/status/health", "internal/status/activity", "internal/eventtime", "internal/savepoint", "internal/base/terminal"},
}

// testKits are for tests, which may import them from any layer. Other code may not, but for the places in
// usesTestKits.
var testKits = []string{
	"faults", "cli", "internal/testkit/storedjson", "internal/testkit/must", "internal/testkit/replaytest",
	"internal/testkit/browsertest", "bolt/bolttest", "internal/recovery/recoverytest",
	"internal/cluster/standin", "internal/testkit/storytest", "internal/metrics/metricstest",
	"stream/streamtest", "internal/connector/plaintext/savedtest", "connect/connecttest",
}

// usesTestKits are the programs and examples that show faults, and kits that stand on others.
var usesTestKits = []string{
	"connect/connecttest", "cli", "examples", "internal/tools/wordcheck", "internal/compat", "internal/tests/jobs/shop", "internal/tests/jobs/bank", "internal/bench",
	"internal/testkit", "internal/checkpoint/checkpointtest", "internal/recovery/recoverytest",
	"internal/transport/channeltest", "internal/savepoint/placetest", "internal/tests/clustertest/tally",
}

func TestLayers(t *testing.T) {
	for f, imported := range productImports(t) {
		dir, ours := own(imported)
		from, to := layerOf(f.dir), layerOf(dir)
		switch {
		case from < 0:
			t.Fatalf("package %s is in no layer", f.dir)
		case !ours || to <= from || slices.Contains(upward[f.dir], dir):
		case within(dir, "internal/testkit") && withinAny(f.dir, usesTestKits):
		default:
			t.Errorf("%s, of layer %s, imports %s, of the higher layer %s", f.path, layers[from].name, dir, layers[to].name)
		}
	}
}

func TestMachinesArePure(t *testing.T) {
	for f, imported := range productImports(t) {
		if slices.Contains(machines, f.dir) && slices.Contains(notForMachines, imported) {
			t.Errorf("%s imports %s: a machine has no clock, no chance, no goroutine and no outside", f.path, imported)
		}
		allowed, isPure := pure[f.dir]
		dir, ours := own(imported)
		if isPure && (isNATS(imported) || ours && !within(dir, "internal/stored") && !slices.Contains(allowed, dir)) {
			t.Errorf("%s imports %s: package %s may import no NATS, and of ours only %v", f.path, imported, f.dir, allowed)
		}
	}
}

func TestWhoImportsNATS(t *testing.T) {
	for f, imported := range productImports(t) {
		if isNATS(imported) && !withinAny(f.dir, natsUsers) {
			t.Errorf("%s imports %s: NATS is for %s", f.path, imported, strings.Join(natsUsers, ", "))
		}
	}
}

func TestWhoImportsTestKits(t *testing.T) {
	for f, imported := range productImports(t) {
		dir, ours := own(imported)
		if ours && slices.Contains(testKits, dir) && !withinAny(f.dir, usesTestKits) {
			t.Errorf("%s imports %s, which is for tests", f.path, imported)
		}
	}
}

// productImports yields each import of each file that is no test.
func productImports(t *testing.T) iter.Seq2[goFile, string] {
	t.Chdir(root)
	return func(yield func(goFile, string) bool) {
		for _, f := range goFiles(t) {
			for _, imported := range f.imports {
				if !f.test && !yield(f, imported) {
					return
				}
			}
		}
	}
}

// layerOf returns the index of a package's layer, or -1.
func layerOf(dir string) int {
	for ; dir != ""; dir = strings.TrimSuffix(path.Dir(dir), ".") {
		for i, layer := range layers {
			if slices.Contains(strings.Fields(layer.prefixes), dir) {
				return i
			}
		}
	}
	return -1
}

func isNATS(imported string) bool { return strings.HasPrefix(imported, "github.com/nats-io/") }
