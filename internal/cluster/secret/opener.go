package secret

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"

	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
)

// An Opener opens secrets. It does not print its seeds.
type Opener struct {
	seeds  func() [][]byte // a function, so that they are in no field that something prints
	public []string
}

// ReadOpener reads the file secrets.seed that "askback auth init" makes. It has a seed in each line: two while the key
// is replaced.
func ReadOpener(path string) (*Opener, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("key: %w", err)
	}
	invalid := fmt.Errorf("%w: %s is not the file secrets.seed of \"askback auth init\"", ErrKey, path)
	seeds := bytes.Fields(text)
	if len(seeds) == 0 {
		return nil, invalid
	}
	o := &Opener{seeds: func() [][]byte { return seeds }}
	for _, seed := range seeds {
		pair, err := nkeys.FromCurveSeed(seed)
		if err != nil {
			return nil, invalid
		}
		public, err := pair.PublicKey()
		pair.Wipe()
		if err != nil {
			return nil, invalid
		}
		o.public = append(o.public, public)
	}
	return o, nil
}

// Keys returns the public keys of its seeds, in the order of the file.
func (o *Opener) Keys() []string { return o.public }

// String keeps the seeds out of logs and errors.
func (o *Opener) String() string { return "opener of secrets" }

// GoString is String.
func (o *Opener) GoString() string { return o.String() }

// Open returns the values by name, if they are for that use.
func (o *Opener) Open(s *cluster.Sealed, use Use) (map[string][]byte, error) {
	var c content
	if json.Unmarshal(o.unseal(s), &c) != nil {
		return nil, fmt.Errorf("%w: secrets.seed has no key for the secrets of %s: that file is outdated, "+
			"or they were sealed with a retired or another cluster's secrets.pub; copy the present file and run "+
			"\"askback activate %[2]s\", or give them again with \"askback secret\"", ErrSealed, use.Topology)
	}
	if !c.Use.is(&use) {
		return nil, fmt.Errorf("%w: the secrets of %s were sealed for another topology, program or arguments",
			ErrSealed, use.Topology)
	}
	return c.Values, nil
}

// unseal returns the text in a box; nil if no seed fits.
func (o *Opener) unseal(s *cluster.Sealed) []byte {
	for _, seed := range o.seeds() {
		pair, err := nkeys.FromCurveSeed(seed)
		if err != nil { // ReadOpener has checked it
			continue
		}
		text, err := pair.Open(s.Box, s.Key)
		pair.Wipe()
		if err == nil {
			return text
		}
	}
	return nil
}

// OpenAll returns the secrets that count for a topology. A box may hold retired ones too, which it leaves out.
func (o *Opener) OpenAll(topology string, k cluster.Kept) (cluster.Secrets, error) {
	all := cluster.Secrets{}
	for _, b := range k.Boxes {
		values, err := o.Open(b.Sealed, UseOf(topology, &b))
		if err != nil {
			return nil, err
		}
		for _, name := range b.Sealed.Names {
			value, ok := values[name]
			if !ok {
				return nil, fmt.Errorf("%w: the secret %q of %s is not in its box", ErrSealed, name, topology)
			}
			all[name] = value
		}
	}
	return all, nil
}
