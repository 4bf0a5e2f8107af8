package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// The flags about a server reach the run.
func TestServerFlags(t *testing.T) {
	_, leaf := natstest.HubAndLeaf(t, false, "")
	p := Program{Build: func([]string) (topology.Topology, error) {
		b := topology.New("numbers")
		b.Spout("numbers", spout.Generate(3, func(i int64, out spout.Emitter) error { return out.Emit(i) })).Fields("n")
		b.Bolt("sink", bolt.NewCollector().New).Global("numbers")
		return b, nil
	}}
	for _, c := range []struct {
		args   string
		status int
		says   string
	}{
		{"--server LEAF --domain hub", 0, ""},
		{"--server LEAF", 1, "JetStream is off"},
		{"--server LEAF --creds no.creds", 1, "credentials: open no.creds"},
		{"--server LEAF --ca no.pem", 1, "rootCA file: open no.pem"},
		{"--server LEAF --ca=", 2, "--ca is empty"},
		{"--creds my.creds", 2, "--creds is for --server"},
	} {
		var said strings.Builder
		args := strings.Fields(strings.Replace(c.args, "LEAF", leaf, 1))
		if status := p.main(t.Context(), args, io.Discard, &said); status != c.status || !strings.Contains(said.String(), c.says) {
			t.Errorf("%s: status %d, want %d and %q:\n%s", c.args, status, c.status, c.says, &said)
		}
	}
}
