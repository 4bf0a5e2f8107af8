// Package compat tests that what a release has stored still opens.
//
// A fixture is what a run of package scenario left when it was killed half-way with SIGKILL. Each
// format has a directory of them in testdata, whose file COMMIT names the commit that wrote them.
// The tests resume each fixture with the present code, and compare with a sequential result.
//
// This command writes the fixtures that the format of a commit lacks. It replaces none:
//
//	ASKBACK_SYSTEM=1 go test ./internal/compat -run TestWriteFixtures -commit HEAD
package compat
