package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// fuzzRuns is how many inputs each target is given. It is a number, since a limit of time fails now and then without a
// finding (https://go.dev/issue/75804).
const fuzzRuns = "300000x"

// fuzz fuzzes each target. An input that fails is left in the package's testdata.
func fuzz(ctx context.Context) error {
	tests, err := findTests(".")
	if err != nil {
		return err
	}
	if len(tests.fuzz) == 0 {
		return errors.New("no fuzz test was found")
	}
	var errs []error
	for _, dir := range slices.Sorted(maps.Keys(tests.fuzz)) {
		errs = append(errs, fuzzPackage(ctx, dir, tests.fuzz[dir]))
	}
	return errors.Join(errs...)
}

func fuzzPackage(ctx context.Context, dir string, targets []string) error {
	work, err := os.MkdirTemp("", "askback-fuzz-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	program := filepath.Join(work, "fuzz.exe")
	build := slices.Concat([]string{"go", "test", "-c", "-vet=off", "-ldflags=-s", "-o", program}, fuzzFlags, []string{"./" + dir})
	if out, err := command(ctx, build).CombinedOutput(); err != nil {
		return fmt.Errorf("build the tests of %s: %w\n%s", dir, err, out)
	}
	for _, name := range targets {
		began := time.Now()
		cmd := command(ctx, []string{program, "-test.run=^$", "-test.fuzz=^" + name + "$", "-test.fuzztime=" + fuzzRuns,
			"-test.fuzzcachedir=" + work})
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err == nil && !bytes.Contains(out, []byte("new interesting")) {
			err = errors.New("the fuzzer has not run, or not by coverage")
		}
		if err != nil {
			return fmt.Errorf("%s in %s: %w\n%s", name, dir, err, out)
		}
		fmt.Printf("    %s in %s, %v\n", name, dir, time.Since(began).Round(time.Second))
	}
	return nil
}
