package natsstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
)

// A Name tells where a store is.
type Name struct {
	Domain   string // of JetStream; default: that of the connection's server
	Prefix   string // default "askback"
	Topology string // its name, which all its instances have
	ID       string // of the savepoint: 1 to 64 of A-Z a-z 0-9 _ -
	// Inlet is for a party that may not publish to Subjects. It puts blocks to INLET.TOPOLOGY.ID.STEP, and the stream that it makes
	// stores those under Subjects.
	Inlet string
}

// Stream returns the name of the stream.
func (n Name) Stream() string { return n.prefix() + "~" + n.Topology + "~" + n.ID }

// Subjects returns the subjects of the blocks. Topology and ID may be "*".
func (n Name) Subjects() string { return n.subject("*") }

func (n Name) subject(last string) string {
	topology := n.Topology
	if topology != "*" {
		topology += "~"
	}
	return n.prefix() + "." + topology + ".log." + n.ID + "." + last
}

// inlet returns the subject that Put sends to.
func (n Name) inlet(last string) string {
	if n.Inlet == "" {
		return n.subject(last)
	}
	return n.Inlet + "." + n.Topology + "." + n.ID + "." + last
}

// tokenOf returns the end of the subject of a step's blocks. Steps may share one.
func tokenOf(step string) string {
	if msgid.ValidName(step) {
		return step
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(step))
	return "~" + strconv.FormatUint(h.Sum64(), 36)
}

func (n Name) prefix() string { return cmp.Or(n.Prefix, natslog.DefaultPrefix) }

func (n Name) check() error {
	for _, part := range [][2]string{{"prefix", n.prefix()}, {"topology", n.Topology}, {"savepoint", n.ID}} {
		if !msgid.ValidName(part[1]) {
			return fmt.Errorf("%s %.80q: want 1 to %d of A-Z a-z 0-9 _ -", part[0], part[1], msgid.MaxName)
		}
	}
	return nil
}

// Options of Create.
type Options struct {
	Replicas int               // default 1
	MaxBytes int64             // the room that the stream reserves; default: no limit. Beyond it Put fails with ErrFull
	Metadata map[string]string // are added to those of the stream
}

// Create makes an empty store. It is no error if it has been made with the same options. An error of the server is
// wrapped, so natscluster.NoRoom tells whether the room was lacking.
func Create(ctx context.Context, nc *nats.Conn, name Name, o Options) (*Store, error) {
	s, err := Open(nc, name)
	if err != nil {
		return nil, err
	}
	metadata := stored.Metadata()
	maps.Copy(metadata, o.Metadata)
	config := jetstream.StreamConfig{
		Name:        name.Stream(),
		Description: "Askback: a savepoint of topology " + name.Topology,
		Metadata:    metadata,
		Subjects:    []string{name.Subjects()},
		Storage:     jetstream.FileStorage,
		Discard:     jetstream.DiscardNew, // the default would drop the first blocks
		MaxBytes:    cmp.Or(max(o.MaxBytes, 0), -1),
		Replicas:    max(o.Replicas, 1),
		Duplicates:  100 * time.Millisecond, // the least there is: blocks have no message ids
		AllowDirect: true,
	}
	if name.Inlet != "" {
		config.Subjects = append(config.Subjects, name.inlet("*"))
		config.SubjectTransform = &jetstream.SubjectTransformConfig{Source: name.inlet("*"), Destination: name.subject("{{wildcard(1)}}")}
	}
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	if err := natscheck.Create(ctx, func() error { _, err := s.js.CreateStream(ctx, config); return err }); err != nil {
		return nil, fmt.Errorf("make stream %s for a savepoint: %w", config.Name, natscheck.Explain(err))
	}
	return s, nil
}

// Delete deletes a store. It is no error if there is none. One of a newer format stays: stored.ErrNewer.
func Delete(ctx context.Context, nc *nats.Conn, name Name) error {
	s, err := Open(nc, name)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	stream, err := s.js.Stream(ctx, name.Stream())
	if err == nil {
		err = s.checkFormat(stream.CachedInfo())
	}
	if err == nil {
		err = s.js.DeleteStream(ctx, name.Stream())
	}
	if err != nil && !errors.Is(err, jetstream.ErrStreamNotFound) {
		return fmt.Errorf("delete stream %s: %w", name.Stream(), natscheck.Explain(err))
	}
	return nil
}

// Info describes a store.
type Info struct {
	Name
	Created  time.Time // by the server's clock
	Written  time.Time // when its last block was; Created if it has none
	Bytes    int64
	Room     int64 // that it reserves; below 0: none
	Metadata map[string]string
}

// List returns the stores with the domain and prefix of like, and with its topology unless that is "", oldest first.
func List(ctx context.Context, nc *nats.Conn, like Name) ([]Info, error) {
	js := jsapi.Client(nc, like.Domain)
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	like.Topology, like.ID = cmp.Or(like.Topology, "*"), "*"
	var all []Info
	list := js.ListStreams(ctx, jetstream.WithStreamListSubject(like.Subjects()))
	for s := range list.Info() {
		if parts := strings.Split(s.Config.Name, "~"); len(parts) == 3 && parts[0] == like.prefix() {
			i := Info{Name{Domain: like.Domain, Prefix: like.Prefix, Topology: parts[1], ID: parts[2]}, s.Created, s.Created, int64(s.State.Bytes), s.Config.MaxBytes, s.Config.Metadata}
			if s.State.Msgs > 0 {
				i.Written = s.State.LastTime
			}
			all = append(all, i)
		}
	}
	if err := list.Err(); err != nil && !errors.Is(err, jetstream.ErrEndOfData) {
		return nil, fmt.Errorf("list savepoints: %w", natscheck.Explain(err))
	}
	slices.SortFunc(all, func(a, b Info) int { return a.Created.Compare(b.Created) })
	return all, nil
}
