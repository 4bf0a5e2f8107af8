package compat

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestMain(m *testing.M) {
	_, err := os.Stat("testdata")
	if err != nil && os.Getenv("CI") == "" {
		fmt.Println("NOT RUN: these tests need the fixtures, which only a git clone has")
		return
	}
	debug.SetGCPercent(400) // hundreds of short runs, each with servers of its own
	m.Run()
	for _, b := range builds {
		if b.remove == nil {
			continue
		}
		if err := b.remove(); err != nil {
			log.Fatal(err)
		}
	}
}

// builds are shared by all tests, which must not write to their directories.
var builds = map[string]*build{"present": {}, release01: {}, release02: {}, release03: {}, release04: {}}

// A build is a directory of programs that lasts as long as this process.
type build struct {
	once   sync.Once
	bin    string // "" until it is whole
	remove func() error
}

// get returns the directory, which the first test that asks for it fills.
func (b *build) get(t *testing.T, fill func(bin string)) string {
	b.once.Do(func() {
		bin := must.Get(os.MkdirTemp("", "askback-programs-"))
		b.remove = must.Get(janitor.Start(janitor.Remove, bin))
		fill(bin)
		b.bin = bin
	})
	if b.bin == "" {
		t.Fatal("another test has failed to build the programs")
	}
	return b.bin
}

// programs are built in every tree.
var programs = []string{"./cmd/...", "./internal/compat/scenario/program"}

// buildPresent returns the programs of this tree, with marks and both versions of the job.
func buildPresent(t *testing.T) (bin string) {
	return builds["present"].get(t, func(bin string) {
		const job = "./internal/compat/deploy/job"
		goBuild(t, "../..", bin, append(programs, "./internal/compat/marks", job)...)
		must.Do(t, os.Rename(filepath.Join(bin, "job"), filepath.Join(bin, "job-1")))
		goBuild(t, "../..", filepath.Join(bin, "job-2"), "-ldflags=-s -X main.version=2", job)
	})
}

// buildRelease returns the programs of a release; those of 0.1 include marks. Only the nightly run has them.
func buildRelease(t *testing.T, release string) (bin string) {
	if !nightly.Long() {
		t.Skip("only the nightly run builds old releases: set " + nightly.Variable)
	}
	needCommit(t, release)
	return builds[release].get(t, func(bin string) {
		tree, format := checkOut(t, release)
		args := []string{formatTag(format)}
		if release == release01 {
			must.Do(t, os.CopyFS(filepath.Join(tree, "internal/compat/marks"), os.DirFS("marks")))
			args = append(args, "./internal/compat/marks")
		}
		goBuild(t, tree, bin, append(args, programs...)...)
	})
}

// buildCommit builds the programs of a commit as its users do. It returns their directory, and the
// format that they write.
func buildCommit(t *testing.T, commit string) (bin string, format int) {
	needCommit(t, commit)
	tree, format := checkOut(t, commit)
	bin = t.TempDir()
	goBuild(t, tree, bin, append([]string{formatTag(format)}, programs...)...)
	return bin, format
}

func needCommit(t *testing.T, commit string) {
	if exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		suite.Lacks(t, "this checkout lacks commit "+commit+": use a git clone, or run git fetch --unshallow")
	}
}

// checkOut returns the source of a commit, with today's scenarios and no tests, and its format.
func checkOut(t *testing.T, commit string) (tree string, format int) {
	tree = unpack(t, output(t, "../..", "git", "archive", "--format=tar.gz", "-0", commit,
		":!internal/compat/scenario", ":!*/testdata/*", ":!*_test.go"))
	must.Do(t, os.CopyFS(filepath.Join(tree, "internal/compat/scenario"), os.DirFS("scenario")))
	source, err := os.ReadFile(filepath.Join(tree, "internal/stored/stored.go"))
	if err != nil {
		return tree, 1 // release 0.1 has no package stored
	}
	return tree, must.Get(strconv.Atoi(string(regexp.MustCompile(`const Format = (\d+)`).FindSubmatch(source)[1])))
}

// formatTag leaves out the scenarios that an earlier format cannot have. Pebble is built as
// CI builds it, so that it comes from the cache.
func formatTag(format int) string { return fmt.Sprint("-tags=pebblegozstd,format", format) }

// goBuild builds in a source tree. With -trimpath, Go's cache serves any directory.
func goBuild(t *testing.T, tree, to string, args ...string) {
	output(t, tree, slices.Concat([]string{"go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s", "-o", to}, args)...)
}
