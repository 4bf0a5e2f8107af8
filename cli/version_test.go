package cli

import (
	"errors"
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
}
