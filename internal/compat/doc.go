// Package compat tests that what a release has stored still opens.
//
// A fixture is what a run of package scenario left when it was killed half-way with SIGKILL. The tests resume it
// with the present code, and compare with a sequential result. A fixture "SHAPE.saved" is what a drain or a failure
// left: the directory, and a savepoint of it. The fixture "cluster" is a whole cluster, with a copy of a task log
// by "askback replay".
//
// Each format has a directory in testdata, whose file COMMIT names the commit that wrote it. Only a clone has
// them: testdata/go.mod keeps them out of the module that users download.
//
//	format               written by                 go test    CI         nightly
//	8                    release 0.4                a sample   all        all
//	1, 6, 7              releases 0.1, 0.2, 0.3     a sample   a sample   all
//	2 to 5, "…early"     commits between releases   none       none       the few that are kept
//
// A format has no fixtures until it is released. Then add the release's commit to writers, and run this command.
// It writes the fixtures that the format of a commit lacks, also for a new scenario, and replaces none:
//
//	ASKBACK_SYSTEM=1 go test ./internal/compat -run TestWriteFixtures -commit COMMIT
//
// The fixtures "services" hold a directory of kfake, which reads only its last two forms. If an update of
// kfake refuses it, open and close it with a version in between.
//
// The tests TestDeploy… change the functions of a running job, locally and on a cluster; -deploys 20 repeats that.
package compat
