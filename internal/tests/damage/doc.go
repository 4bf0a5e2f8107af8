// Package damage tests that a local run never trusts a damaged directory. Each seed damages one file of
// a stopped or killed job. The next start must go on exactly, or refuse with a remedy that works.
//
//	ASKBACK_SYSTEM=1 go test ./internal/tests/damage -seeds 1000
//	ASKBACK_SYSTEM=1 go test ./internal/tests/damage -first 4711 -seeds 1 -v
package damage
