package main

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestChoose(t *testing.T) {
	some := []string{"./cli"}
	for _, c := range []struct {
		options
		want string
	}{
		{options{only: "test,fmt"}, "fmt test"},
		{options{quick: true, skip: "mod,build,vet,notice"}, "fmt staticcheck test"},
		{options{packages: some}, "test"},
		{options{packages: some, only: "race"}, "race"},
		{options{packages: some, night: true}, "long"},
		{options{only: "tset"}, `there is no step "tset"`},
		{options{only: "race", quick: true}, "these flags leave no step"},
		{options{only: "vet", packages: some}, "these flags leave no step"},
	} {
		list, err := choose(c.options)
		got := strings.Join(names(list), " ")
		if got != c.want && (err == nil || !strings.HasPrefix(err.Error(), c.want)) {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestPassOmitsQuickSuiteOnlyAfterIt(t *testing.T) {
	for only, want := range map[string]bool{"readme,test": true, "test": false} {
		list, err := choose(options{only: only})
		if err != nil || list[len(list)-1].tests.afterQuickSuite != want {
			t.Errorf("-only %s: afterQuickSuite is not %v (%v)", only, want, err)
		}
	}
}

func TestFailureHidesNoLaterStep(t *testing.T) {
	ending := func(name string, err error) step {
		return step{name: name, do: func(context.Context) error { return err }}
	}
	all := []step{ending("a", errors.New("first")), ending("b", nil), ending("c", errors.New("second"))}
	var out strings.Builder
	passed := check(t.Context(), &out, all, false)
	if passed || !strings.HasSuffix(out.String(), "--- failures\na: first\nc: second\n1 passed, 2 failed\n") {
		t.Errorf("passed: %v, after:\n%s", passed, &out)
	}
}
