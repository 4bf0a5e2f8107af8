package daemon

import (
	"errors"
	"flag"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/surface"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

// The flags and settings of nimbus and supervisor are in the list of cmd/askback.
func TestSurface(t *testing.T) {
	l := surface.New(t)
	for meaning, err := range map[string]error{
		"failed":               errors.New("failed"),
		"wrong command line":   ErrUsage,
		"invalid name":         cluster.ErrName,
		"invalid address":      natscluster.ErrAddress,
		"insecure connection":  natscluster.ErrInsecure,
		"unusable credentials": natscluster.ErrCredentials,
	} {
		l.Add("exit nimbus, supervisor: %s: %d", meaning, exitStatus(err))
	}
	l.JSON("/readyz of nimbus", nimbusHealth{})
	l.JSON("/readyz of supervisor", supervisorHealth{})
	l.Covers(".")
	l.Check()
}
