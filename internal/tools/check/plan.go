package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/askback/askback/internal/testkit/nightly"
)

// A job is one run of "go test" for one package.
type job struct {
	dir    string
	run    []string // top-level tests; nil selects all
	skip   []string // tests and subtests
	system []string // the system tests of the package; nil if it has none, or if the pass runs none
	env    []string
}

// A plan holds the jobs of a pass in queues, the longest first.
type plan struct {
	system  []job // they start processes
	patient []job // they start processes, and mostly wait
	unit    []job
	greedy  []job
}

// newPlan divides the packages in dirs into jobs.
func (p *pass) newPlan(tests declared, dirs, inQuickSuite []string) (queues plan) {
	weight := func(dir string) int {
		if n := slices.Index(longest, dir); n >= 0 {
			return math.MaxInt - n
		}
		return len(tests.all[dir]) + 10*len(tests.system[dir])
	}
	slices.SortStableFunc(dirs, func(a, b string) int { return cmp.Compare(weight(b), weight(a)) })
	for _, dir := range dirs {
		j := p.newJob(tests, dir)
		if slices.Contains(inQuickSuite, dir) {
			j.run = slices.Concat(tests.notQuick[dir], j.system, sweeps[dir])
			if len(j.run) == 0 {
				continue
			}
		}
		if j.system != nil && greedy[dir] != nil {
			alone := j
			alone.run = greedy[dir]
			queues.greedy = append(queues.greedy, alone)
			j.skip = slices.Concat(greedy[dir], j.skip) // first, since go test obeys the first pattern that matches
		}
		switch {
		case j.system == nil:
			queues.unit = append(queues.unit, j)
		case slices.Contains(patient, dir):
			queues.patient = append(queues.patient, j)
		default:
			queues.system = append(queues.system, j)
		}
	}
	return queues
}

func (p *pass) newJob(tests declared, dir string) job {
	j := job{dir: dir, skip: p.skip}
	if !p.unitOnly {
		j.system = tests.system[dir]
	}
	if j.system == nil {
		j.env = append(j.env, "GOGC=400") // unit tests have small heaps, and no process whose memory is limited
	}
	if p.daily {
		j.skip = slices.Concat(j.skip, atNight[dir])
	}
	if p.daily && !slices.Contains(sampled, dir) {
		j.env = append(j.env, nightly.FullVariable+"=1")
	}
	return j
}

// pattern returns the value of -run or -skip for tests. The name of a subtest matches as a prefix.
func pattern(tests []string) string {
	var alternatives []string
	for _, test := range tests {
		top, sub, isSubtest := strings.Cut(test, "/")
		alternative := "^" + top + "$"
		if isSubtest {
			alternative += "/^" + sub
		}
		alternatives = append(alternatives, alternative)
	}
	return strings.Join(alternatives, "|")
}

// testedDirs returns the directories of the packages that match the patterns and have tests.
func testedDirs(ctx context.Context, patterns []string) ([]string, error) {
	const format = `{{if or .TestGoFiles .XTestGoFiles}}.{{slice .ImportPath (len .Module.Path)}}{{end}}`
	cmd := command(ctx, append([]string{"go", "list", "-f", format}, patterns...))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	dirs := strings.Fields(string(out))
	for n := range dirs {
		dirs[n] = strings.TrimPrefix(dirs[n], "./")
	}
	return dirs, nil
}

// quickPackages returns the patterns of the README's test command.
func quickPackages() []string {
	return slices.DeleteFunc(strings.Fields(quickSuite), func(word string) bool { return !strings.HasPrefix(word, "./") })
}
