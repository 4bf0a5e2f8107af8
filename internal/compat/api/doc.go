// Package api holds the test that programs written against a release still compile.
//
// Each file in testdata is the Go API of one release: the declarations of all importable packages,
// and of the internal types that these expose. TestReleases compares each file with the present
// code by apidiff, and fails on an incompatible change. This command records a release:
//
//	ASKBACK_SYSTEM=1 go test ./internal/compat/api -run TestReleases -record 0.3
//
// The files are Go source with empty bodies. The command apidiff would store the compiler's export
// data, but only two releases of Go promise to read that.
package api
