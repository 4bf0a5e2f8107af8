package nimbus

import (
	"context"
	"fmt"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
)

// secret changes the secrets of a topology.
func (t *term) secret(ctx context.Context, who sender, q *cluster.SecretRequest) (*cluster.Record, error) {
	if q.Box != nil {
		if err := t.signedBy(who, q.Box.Artefact, artefact.OfBox(q.Name, q.Box)); err != nil {
			return nil, err
		}
	}
	return t.Secret(ctx, q)
}

// adopt makes the sender the signer of a topology's programs.
func (t *term) adopt(ctx context.Context, who sender, q *cluster.AdoptRequest) (*cluster.Record, error) {
	r := t.Record(q.Name)
	if r == nil {
		return t.Adopt(ctx, q) // which words the refusal
	}
	err := t.signedAgain(who, q.Program, r.Deploy())
	if err == nil && q.Previous != nil && r.Previous != nil {
		err = t.signedAgain(who, *q.Previous, r.Previous.Deploy)
	}
	if err != nil {
		return nil, err
	}
	return t.Adopt(ctx, q)
}

// signedAgain returns an error unless an artefact is the sender's signature of a program.
func (t *term) signedAgain(who sender, a cluster.Artefact, d cluster.Deploy) error {
	if a.SHA256 != d.Artefact.SHA256 || a.Size != d.Artefact.Size {
		return cluster.CodeConflict.Errorf("%s has got another program meanwhile: ask again", d.Spec.Name)
	}
	return t.signedBy(who, a, artefact.OfDeploy(d))
}

// signedBy returns an error unless the sender may submit, and has signed a statement.
func (t *term) signedBy(who sender, a cluster.Artefact, s artefact.Statement) error {
	trust := t.cfg.Trust
	if !trust.Open() && a.Signer != who.key() {
		text := fmt.Sprintf("%s changes %.80s with the signature of %.80q", who.name(), s.Name, a.Signer)
		return t.denied(who.name(), text)
	}
	trust.Now = time.Now()
	if err := artefact.Verify(a, s, trust); err != nil {
		return cluster.CodeBadRequest.Errorf("%v", err)
	}
	return nil
}
