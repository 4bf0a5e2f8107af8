package cluster

import (
	"fmt"
	"slices"
	"strings"
)

// Kept are the secrets of a job. They belong to the job and not to its program, so they may come from several
// submissions and changes. No name is in two boxes.
type Kept struct {
	// ID changes with the values. A supervisor restarts a worker that was given another one.
	ID    string `json:"id"`
	Boxes []Box  `json:"boxes,omitempty"`
}

// A Box is sealed secrets with the signed submission that they came in. Sealed.Names are those that still count.
type Box struct {
	Artefact Artefact `json:"artefact"` // NoProgram's, if they came by themselves
	Args     []string `json:"args,omitempty"`
	Nonce    string   `json:"nonce"`
	Sealed   *Sealed  `json:"sealed"`
}

// NoProgram returns the artefact that is signed with secrets which come without a program.
func NoProgram() Artefact { return Artefact{SHA256: strings.Repeat("0", 64), Size: 1} }

// Names returns the names of all secrets, sorted.
func (k Kept) Names() (all []string) {
	for _, b := range k.Boxes {
		all = append(all, b.Sealed.Names...)
	}
	slices.Sort(all)
	return all
}

// Without returns the secrets that have none of these names. Its ID stays, unless none is left.
func (k Kept) Without(names []string) Kept {
	left := Kept{}
	for _, b := range k.Boxes {
		sealed := *b.Sealed
		sealed.Names = slices.DeleteFunc(slices.Clone(sealed.Names), func(name string) bool {
			return slices.Contains(names, name)
		})
		if len(sealed.Names) > 0 {
			b.Sealed = &sealed
			left.ID = k.ID
			left.Boxes = append(left.Boxes, b)
		}
	}
	return left
}

// Over returns these secrets, and those of older that have other names.
func (k Kept) Over(older Kept) Kept {
	older = older.Without(k.Names())
	switch {
	case len(older.Boxes) == 0:
		return k
	case len(k.Boxes) == 0:
		return older
	}
	return Kept{ID: SecretsID(older.ID + " " + k.ID), Boxes: slices.Concat(older.Boxes, k.Boxes)}
}

// CheckSecrets returns an error if the boxes that are stored with a program exceed the limits of one submission.
func (d Deploy) CheckSecrets() error {
	k, size := d.Secrets(), 0
	for _, b := range k.Boxes {
		size += len(b.Sealed.Box)
	}
	if d.Kept != nil && d.Sealed != nil {
		size += len(d.Sealed.Box)
	}
	if n := len(k.Names()); n > maxSecrets || size > MaxSealed {
		return fmt.Errorf("the job would store %d secrets in %d bytes, with those that are replaced: want at "+
			"most %d in %d; give all of them again to \"askback upgrade\"", n, size, maxSecrets, MaxSealed)
	}
	return nil
}

// Secrets returns those that workers of the program get.
func (d Deploy) Secrets() Kept {
	if d.Kept != nil {
		return *d.Kept
	}
	if len(d.Sealed.List()) == 0 {
		return Kept{}
	}
	own := Box{Artefact: d.Artefact, Args: d.Args, Nonce: d.Nonce, Sealed: d.Sealed}
	return Kept{ID: d.Sealed.ID(), Boxes: []Box{own}}
}

// WithSecrets returns the program with other secrets.
//
// The program's signature covers its own box, so those bytes stay. If the box holds a retired secret, it loses the key
// without which nobody can open it.
func (d Deploy) WithSecrets(k Kept) Deploy {
	whole := slices.ContainsFunc(k.Boxes, func(b Box) bool {
		return b.Sealed.ID() == d.Sealed.ID() && slices.Equal(b.Sealed.Names, d.Sealed.List())
	})
	if d.Sealed != nil && !whole {
		d.Sealed = &Sealed{Box: d.Sealed.Box}
	}
	d.Kept = &k
	if len(k.Boxes) == 0 || whole && len(k.Boxes) == 1 && k.ID == d.Sealed.ID() {
		d.Kept = nil
	}
	return d
}

// Deploy returns the record's program.
func (r *Record) Deploy() Deploy {
	return Deploy{
		Spec: r.Spec, Artefact: r.Artefact, Args: r.Args, Sealed: r.Sealed, Kept: r.Kept, By: r.By, Nonce: r.Nonce,
	}
}

// Secrets returns those that the topology's workers get.
func (r *Record) Secrets() Kept { return r.Deploy().Secrets() }

// Verbs of requests that keep the program, and change what comes with it.
const (
	VerbSecret = "secret" // Operate: SecretRequest, Record
	VerbAdopt  = "adopt"  // Operate: AdoptRequest, Record
)

// ForSecrets is the kind of a handover in which only the secrets change.
const ForSecrets HandoverKind = "rotation"

// A SecretRequest replaces, adds or removes secrets of a topology. If it begins a handover, ID is the nonce of that.
type SecretRequest struct {
	Name string `json:"name"`
	// Of is the Kept.ID that the sender has seen. So a request that comes late brings no retired secret back.
	Of string `json:"of"`
	// ID is the next Kept.ID. It equals Of if the values are only sealed for another key: then no worker restarts.
	ID     string   `json:"id"`
	Box    *Box     `json:"box,omitempty"`
	Remove []string `json:"remove,omitempty"`
	// NoDrain has the workers restart in place.
	NoDrain bool `json:"no_drain,omitempty"`
}

// Reseals reports whether the values stay.
func (q *SecretRequest) Reseals() bool { return q.ID == q.Of }

// Check returns an error that names the rule which an invalid request breaks.
func (q *SecretRequest) Check() error {
	if err := CheckName("ID of the secrets", q.ID, 64); err != nil {
		return err
	}
	if q.Box == nil {
		return nil
	}
	if len(q.Box.Sealed.List()) == 0 {
		return fmt.Errorf("the box for %.80q names no secret", q.Name)
	}
	return q.Box.Sealed.Check()
}

// An AdoptRequest replaces the signatures of a topology's programs by those of its sender.
type AdoptRequest struct {
	Name     string    `json:"name"`
	Program  Artefact  `json:"program"`
	Previous *Artefact `json:"previous,omitempty"` // of the program that a rollback returns to
}
