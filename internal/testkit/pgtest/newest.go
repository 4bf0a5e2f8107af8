package pgtest

import (
	"os"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// newestVariable names the directory with the programs of PostgreSQL 18.
const newestVariable = "ASKBACK_POSTGRES_18"

// StartNewest is StartLogical with PostgreSQL 18.
func StartNewest(t testing.TB, settings ...string) *Server {
	t.Helper()
	bin := os.Getenv(newestVariable)
	if bin == "" {
		suite.Lacks(t, "install conda-forge's postgresql=18, and set "+newestVariable+" to its directory bin")
	}
	return startLogical(t, bin, settings)
}
