package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

// Every fuzz test and system test of the module is found, and none is declared in a wrong place.
func TestFindTests(t *testing.T) {
	tests, err := findTests("../../..")
	must.Do(t, err)
	fuzzed := 0
	for _, names := range tests.fuzz {
		fuzzed += len(names)
	}
	if fuzzed < 15 || !slices.Contains(tests.fuzz["tuple"], "FuzzCursor") {
		t.Errorf("fuzz tests: %v", tests.fuzz)
	}
	if own := tests.system["internal/tools/check"]; !slices.Contains(own, "TestRetry") || slices.Contains(own, t.Name()) {
		t.Errorf("system tests of this package: %v", own)
	}
}

// A test that neither suite would run is an error.
func TestMisplaced(t *testing.T) {
	for _, source := range []string{
		`func TestA(t *testing.T) { t.Parallel(); suite.System(t) }`,
		`func TestA(t *testing.T) { t.Run("b", func(t *testing.T) { suite.System(t) }) }`,
		`func start(t *testing.T) { suite.System(t) }`,
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte("package a\n"+source), 0o600))
		if _, err := findTests(dir); err == nil || !strings.Contains(err.Error(), "a_test.go:2") {
			t.Errorf("%s: %v", source, err)
		}
	}
}
