package main

import (
	"os"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestReadmeShowsQuickSuite(t *testing.T) {
	readme := string(must.Get(os.ReadFile("../../../README.md")))
	if !strings.Contains(readme, "\n"+quickSuite+"\n") {
		t.Errorf("README.md does not show the command that the check runs: %s", quickSuite)
	}
}

// The quick suite is quick because it compiles hardly a library that the README's first command has not.
func TestQuickSuiteNeedsFewModules(t *testing.T) {
	suite.System(t)
	t.Chdir("../../..")
	modules := func(args string) []string {
		list := []string{"go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}"}
		list = append(list, strings.Fields(args)...)
		return strings.Fields(string(must.Get(command(t.Context(), list).Output())))
	}
	known := map[string]bool{"pgregory.net/rapid": true}
	for _, module := range modules("./examples/wordcount") {
		known[module] = true
	}
	for _, module := range modules("-test" + strings.TrimPrefix(quickSuite, "go test")) {
		if !known[module] {
			t.Errorf("the quick suite compiles %s: mark the test file that needs it with //go:build !quick", module)
			known[module] = true
		}
	}
}
