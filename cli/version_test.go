package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/topology"
)

func TestVersion(t *testing.T) {
	built := false
	p := Program{Build: func([]string) (topology.Topology, error) {
		built = true
		return nil, errors.New("no topology")
	}}
	var out strings.Builder
	status := p.main(t.Context(), []string{"--version"}, &out, io.Discard)
	if want := fmt.Sprintf(", format %d\n", stored.Format); status != 0 || built || !strings.HasSuffix(out.String(), want) {
		t.Errorf("status %d, built %v, output %q", status, built, &out)
	}

	// A program of release 0.1 may have a flag of that name, and keeps it.
	var own string
	p.Flags = func(f *flag.FlagSet) { f.StringVar(&own, "version", "", "of the model") }
	out.Reset()
	if p.main(t.Context(), []string{"--version", "7"}, &out, io.Discard); own != "7" || !built || out.Len() > 0 {
		t.Errorf("own flag %q, built %v, output %q", own, built, &out)
	}
	if p.main(t.Context(), []string{"--help-all"}, &out, io.Discard); strings.Count(out.String(), "--version") != 1 {
		t.Errorf("help:\n%s", &out)
	}
}
