package house

import (
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/askback/askback"

// root is the directory of the module. Each test changes to it itself: the cache of go test does
// not see a change of directory in TestMain, and would watch the wrong files.
const root = "../../.."

// house is the order of the packages: each may import those before it. A package below one of them, such as
// internal/transport/natschan, is on its floor, unless it has one of its own. The root package is called ".".
var house = []string{
	// Helpers and values, which import little or nothing of ours.
	"internal/testkit/nightly", "internal/testkit/suite", "internal/base/terminal", "internal/base/withhold",
	"internal/base/warm",
	"internal/base", "internal/base/profile", "internal/stored", "internal/stored/rules",
	"internal/keyed/changelog", "internal/stored/meaning",
	"msgid", "strategy", "decimal", "internal/codec/wire", "internal/codec/shape", "internal/codec/short", "internal/codec/lane", "internal/task/unsaved",
	"internal/task/linger", "internal/library",
	"internal/testkit/must", "internal/testkit/replaytest", "internal/testkit/venv", "internal/testkit/confluent", "internal/testkit/pydata", "internal/testkit/surface", "internal/testkit/storytest",
	"internal/status/hotkeys", "internal/status/health", "internal/status/activity", "internal/status/refusals",
	"internal/status/facts",
	"internal/eventtime", "internal/sim/seeds",

	// Tuples and state.
	"tuple", "internal/codec", "internal/keyed", "state",

	// Servers, browsers and probes, mostly for tests.
	"internal/testkit/proc", "internal/testkit/natstest", "internal/testkit/browsertest", "internal/web/look",
	"internal/metrics/probe", "internal/testkit/janitor", "internal/testkit/pgtest", "internal/testkit/s3test",
	"internal/testkit/netlab", "internal/testkit/kubetest",
	"internal/testkit/disktest", "internal/transport/natscheck", "internal/transport/jsapi",
	"internal/testkit/kafkatest/broker", "internal/testkit/kafkatest", "internal/testkit/debeziumtest",

	// The engine of state on disk, above what its tests need.
	"state/disk",

	// Spouts and bolts.
	"internal/connector/source/position", "internal/connector/source/reading", "internal/connector", "internal/savepoint", "internal/operator/contract", "bolt", "internal/connector/source/ending", "internal/task/guard", "internal/connector/sink", "internal/tools/words", "spout",

	// What executes steps. It lies below topology and stream, so it cannot see the graph.
	"internal/operator/timeline", "internal/operator", "internal/operator/watermark",
	"internal/operator/combine", "internal/operator/expiry",
	"internal/operator/order", "internal/operator/fold", "internal/operator/window",
	"internal/operator/session", "internal/operator/join", "internal/operator/process",
	"internal/operator/lookup", "internal/operator/bag", "internal/operator/relation",

	// What a program declares a topology with.
	"topology", "stream", "table", "internal/row", "format/internal/folders", "format/internal/csv", "format", "format/internal", "format/debezium", "format/avro", "format/protobuf", "format/parquet", "internal/connector/source", "internal/connector/listing", "internal/connector/parts", "connect", "internal/connector/scan",
	"connect/files/internal/fsys", "connect/files/internal/read", "connect/files/internal/logjoin", "connect/files/internal",
	"connect/files", "connect/s3",
	"connect/postgres/internal/follow", "connect/postgres", "connect/kafka",

	// Channels and logs.
	"channel", "internal/transport/pieces", "internal/transport", "internal/checkpoint", "internal/checkpoint/logfile",
	"internal/savepoint/natsstore",

	// The recovery protocols.
	"internal/recovery", "internal/recovery/bugs", "backtrack", "internal/recovery/recoverytest",
	"internal/recovery/acker/tracking", "internal/recovery/acker", "internal/recovery/strategies",

	// Tasks, and what runs them.
	"internal/status", "internal/lifecycle", "internal/task/inflight", "internal/task/demand", "internal/task", "internal/task/migrate", "internal/executor",
	"internal/inspect", "internal/replay", "internal/sim", "stream/streamtest",

	// The cluster: what its roles share.
	"internal/cluster/schedule", "internal/cluster", "internal/cluster/lease",
	"internal/cluster/follow", "internal/cluster/beat", "internal/cluster/history",
	"internal/cluster/natscluster", "internal/cluster/artefact", "internal/cluster/secret",
	"internal/cluster/auth",

	// The cluster: its roles, each above its machine.
	"internal/cluster/nimbus/core", "internal/cluster/nimbus/loop", "internal/cluster/nimbus",
	"internal/cluster/supervisor/core", "internal/cluster/supervisor",
	"internal/cluster/worker/core", "internal/cluster/worker",
	"internal/sim/clustersim",

	// What looks at a run, or disturbs it.
	"internal/cluster/client", "internal/cluster/view", "internal/web/layout", "internal/web",
	"internal/metrics", "internal/executor/inject", "internal/jobdir/inventory", "internal/jobdir",

	// The runtime, and what stands on it.
	"internal/local", ".", "faults", "cli", "connect/connecttest", "connect/journal", "connect/httpsink",

	// Daemons, tools and tests: "internal" is each package there without a floor of its own.
	"internal/cluster/settings", "internal/cluster/daemon", "internal/cluster/election",
	"internal/compat/scenario", "internal/bench/rig", "internal/bench/retail", "internal",

	// Programs.
	"bench/nexmark", "bench/nexmark/queries", "bench", "internal/bench", "cmd", "examples",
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
	"internal/metrics", "internal/connector/localrun", "internal/bench", "internal/savepoint/natsstore",
}

// pure are packages that decide or describe, with all of ours that each may import. They import no NATS. Their tests are
// free.
var pure = map[string][]string{
	"internal/cluster":                 {"msgid", "internal/status", "internal/base/build", "internal/status/health", "internal/eventtime", "internal/savepoint", "internal/lifecycle", "internal/base/withhold"},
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

// testKits are for tests, which may import them from any floor. Other code may not, but for the places in
// usesTestKits.
var testKits = []string{
	"faults", "cli", "internal/testkit/surface", "internal/testkit/must", "internal/testkit/replaytest",
	"internal/testkit/browsertest", "bolt/bolttest", "internal/recovery/recoverytest",
	"internal/cluster/standin", "internal/testkit/storytest", "internal/metrics/metricstest",
	"stream/streamtest", "internal/connector/plaintext/savedtest", "connect/connecttest",
}

// usesTestKits are the programs and examples that show faults, and kits that stand on others.
var usesTestKits = []string{
	"connect/connecttest", "cli", "examples", "internal/tools/wordcheck", "internal/compat", "internal/tests/life/shop", "internal/tests/life/bank", "internal/bench",
	"internal/testkit", "internal/checkpoint/checkpointtest", "internal/recovery/recoverytest",
	"internal/transport/channeltest", "internal/savepoint/placetest", "internal/tests/clustertest/tally",
}

// Imports run downward only.
func TestImportFloors(t *testing.T) {
	t.Chdir(root)
	for _, f := range goFiles(t) {
		if floor(f.dir) < 0 {
			t.Errorf("%s: package %s has no floor: add it to the house", f.path, f.dir)
			continue
		}
		for _, imported := range f.imports {
			dir, ours := own(imported)
			switch {
			case ours && !f.test && !downward(f.dir, dir):
				t.Errorf("%s imports %s, which is not below it", f.path, imported)
			case ours && slices.Contains(testKits, dir):
				if !f.test && !slices.ContainsFunc(usesTestKits, func(user string) bool { return within(f.dir, user) }) {
					t.Errorf("%s imports %s, which is for tests", f.path, imported)
				}
			case ours && f.test && (dir == "." || dir == "internal/jobdir") && within(f.dir, "connect"): // a connector is tested in whole runs
			case ours && f.test && dir == "connect/files" && f.dir == "connect": // and the contracts with a connector
			case ours && f.test && (dir == "state" && f.dir == "internal/keyed" || dir == "." && f.dir == "internal/local"): // an engine is tested through its shell
			case ours && f.test && floor(dir) > floor(f.dir):
				t.Errorf("%s imports %s, which is above it", f.path, imported)
			case !f.test && pure[f.dir] != nil && (isNATS(imported) || ours && !slices.Contains(pure[f.dir], dir)):
				t.Errorf("%s imports %s: package %s may import of ours only %s, and no NATS", f.path, imported, f.dir, strings.Join(pure[f.dir], ", "))
			case isNATS(imported) && !f.test && !slices.ContainsFunc(natsUsers, func(user string) bool { return within(f.dir, user) }):
				t.Errorf("%s imports %s: NATS is for %s", f.path, imported, strings.Join(natsUsers, ", "))
			case !f.test && slices.Contains(machines, f.dir) && slices.Contains(notForMachines, imported):
				t.Errorf("%s imports %s: a machine has no clock, no chance, no goroutine and no outside", f.path, imported)
			}
		}
	}
}

// The table of dependencies is that of go.mod: the imports of the code and its tests, and the tools.
func TestDependencies(t *testing.T) {
	t.Chdir(root)
	mod, tools := parseMod(t, "go.mod"), parseMod(t, "tools/go.mod")
	if len(mod.tools) > 0 {
		t.Errorf("go.mod has the tools %v, which users would depend on: move them to tools/go.mod", mod.tools)
	}
	used := map[string]bool{}
	for _, f := range goFiles(t) {
		for _, imported := range f.imports {
			if m := mod.providing(imported); m != "" {
				used[m] = true
			}
		}
	}
	for _, tool := range tools.tools {
		used[tools.providing(tool)] = true
	}
	page, err := os.ReadFile("docs/dependencies.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(string(page), -1) {
		listed[row[1]] = true
	}
	for _, m := range slices.Sorted(maps.Keys(used)) {
		if !listed[m] {
			t.Errorf("docs/dependencies.md does not say why %s is needed", m)
		}
	}
	for _, m := range slices.Sorted(maps.Keys(listed)) {
		if !used[m] {
			t.Errorf("docs/dependencies.md lists %s, which nothing imports", m)
		}
	}
	for _, m := range mod.direct {
		if !used[m] {
			t.Errorf("go.mod requires %s, which nothing imports: run go mod tidy", m)
		}
	}
}

// Every package has a comment.
func TestPackageComments(t *testing.T) {
	t.Chdir(root)
	said := map[string]bool{}
	for _, f := range goFiles(t) {
		if !f.test {
			said[f.dir] = said[f.dir] || f.comment
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(said)) {
		if !said[dir] {
			t.Errorf("package %s has no comment: add a doc.go", dir)
		}
	}
}

// The topology that the README shows is the one that compiles.
func TestReadme(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile("examples/storm/main.go")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(blocks) == 0 {
		t.Error("README.md shows no code")
	}
	for _, block := range blocks {
		if !strings.Contains(string(program), block[1]) {
			t.Errorf("this code of README.md is not in examples/storm/main.go:\n%s", block[1])
		}
	}
}

// downward reports whether one of our packages may import another: from a lower floor, or what it is part of.
func downward(from, to string) bool {
	return floor(to) < floor(from) || floor(to) == floor(from) && to != from && within(from, to)
}

// floor returns where in the house a package is; -1 if nowhere.
func floor(dir string) int {
	for ; dir != ""; dir = strings.TrimSuffix(path.Dir(dir), ".") {
		if n := slices.Index(house, dir); n >= 0 {
			return n
		}
	}
	return -1
}

// within reports whether a package is another one or lies below it.
func within(dir, parent string) bool { return dir == parent || strings.HasPrefix(dir, parent+"/") }

// own returns the directory of one of our packages.
func own(imported string) (dir string, ok bool) {
	if imported == module {
		return ".", true
	}
	return strings.CutPrefix(imported, module+"/")
}

func isNATS(imported string) bool { return strings.HasPrefix(imported, "github.com/nats-io/") }

// A goFile is one file of the module.
type goFile struct {
	path, dir string
	test      bool
	comment   bool // it has the package's comment
	imports   []string
}

func goFiles(t *testing.T) (files []goFile) {
	t.Helper()
	err := filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && p != "." && (d.Name()[0] == '.' || d.Name()[0] == '_' || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		if d.IsDir() || filepath.Ext(p) != ".go" {
			return nil
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), p, nil, parser.ImportsOnly|parser.ParseComments)
		if err != nil {
			return err
		}
		p = filepath.ToSlash(p)
		f := goFile{path: p, dir: path.Dir(p), test: strings.HasSuffix(p, "_test.go"), comment: parsed.Doc != nil}
		for _, i := range parsed.Imports {
			imported, err := strconv.Unquote(i.Path.Value)
			if err != nil {
				return err
			}
			f.imports = append(f.imports, imported)
		}
		files = append(files, f)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(files) < 100 {
		t.Fatalf("only %d Go files were found", len(files))
	}
	return files
}

// A modFile is what the test needs to know of go.mod.
type modFile struct {
	required, direct []string // modules; direct are those without the comment "// indirect"
	tools            []string // packages
}

func parseMod(t *testing.T, path string) (m modFile) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	block := ""
	for line := range strings.Lines(string(data)) {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		verb := block
		switch {
		case words[0] == ")":
			block = ""
			continue
		case len(words) == 2 && words[1] == "(":
			block = words[0]
			continue
		case block == "":
			verb, words = words[0], words[1:]
		}
		switch verb {
		case "require":
			m.required = append(m.required, words[0])
			if !strings.Contains(line, "// indirect") {
				m.direct = append(m.direct, words[0])
			}
		case "tool":
			m.tools = append(m.tools, words[0])
		}
	}
	return m
}

// providing returns the required module that a package belongs to, or "".
func (m modFile) providing(pkg string) (module string) {
	for _, r := range m.required {
		if within(pkg, r) && len(r) > len(module) {
			module = r
		}
	}
	return module
}
