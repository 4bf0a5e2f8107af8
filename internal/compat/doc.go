// Package compat tests that what a release has stored still opens.
//
// A fixture is what a run of package scenario left when it was killed half-way with SIGKILL. Each
// format has a directory of them in testdata, whose file COMMIT names the commit that wrote them.
// Those of "format6" are by release 0.2, those of "format7" by 0.3, and those of "…early" by commits before these.
// Only a clone has them: testdata/go.mod keeps them out of the module that users download.
// The tests resume each fixture with the present code, and compare with a sequential result.
// The fixture "cluster" is a whole cluster, with a copy of a task log by "askback replay".
// A fixture "SHAPE.saved" is what a drain or a failure left: the directory, and a savepoint of it.
// The tests TestUpgrade… need none: they build the releases from the history, and upgrade what these run.
//
// The tests TestDeploy… change the functions of a running job, locally and on a cluster; -deploys 20 repeats that.
//
// This command writes the fixtures that the format of a commit lacks. It replaces none:
//
//	ASKBACK_SYSTEM=1 go test ./internal/compat -run TestWriteFixtures -commit HEAD
package compat
