package client

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/secret"
	"github.com/askback/askback/internal/status/health"
)

// placeholder stands for each secret that the job keeps, while the next program describes its topology on the user's
// machine. It is valid as a key of 32 bytes, and as base64.
const placeholder = "PlaceholderOfAKeptSecret00000000"

// keepSecrets notes which secrets of the job a submission does not replace.
func (s *Submission) keepSecrets(d *cluster.Description) {
	s.kept = slices.DeleteFunc(d.Record.Secrets().Names(), func(name string) bool { return s.Secrets[name] != "" })
	if len(s.kept) == 0 {
		return
	}
	text := "it keeps its secrets: " + strings.Join(s.kept, ", ") + " (the plan is made with placeholders for them)"
	if s.Tell != nil {
		s.Tell(text)
	}
}

// secretsToDescribe returns what the program gets when it is run for its description.
func (s *Submission) secretsToDescribe() cluster.Secrets {
	all := cluster.Secrets{}
	for _, name := range s.kept {
		all[name] = []byte(placeholder)
	}
	for name, value := range s.values {
		all[name] = value
	}
	return all
}

// blameKept adds to the error of a description that placeholders may be its cause.
func (s *Submission) blameKept(err error) error {
	if len(s.kept) == 0 {
		return err
	}
	return fmt.Errorf("%w\nonly supervisors can open the secrets that the job keeps (%s), so the program got "+
		"placeholders: if it needs one to build its topology, give that again with --secret-file",
		err, strings.Join(s.kept, ", "))
}

// ChangeSecrets gives a topology the secrets of s, takes others away, and waits until its workers run with them. Doing
// is called with each stage.
func (c *Client) ChangeSecrets(
	ctx context.Context, s Submission, remove []string, doing func(string),
) (*cluster.Record, error) {
	values, err := s.readSecrets()
	if err != nil {
		return nil, err
	}
	d, err := c.Describe(ctx, s.Name)
	if err != nil {
		return nil, err
	}
	had := d.Record.Secrets()
	for _, name := range remove {
		if !slices.Contains(had.Names(), name) {
			return nil, cluster.CodeConflict.Errorf("%s has no secret %q, but %q", s.Name, name, had.Names())
		}
	}
	q := cluster.SecretRequest{Name: s.Name, Of: had.ID, ID: rand.Text(), Remove: remove, NoDrain: s.NoDrain}
	if len(values) > 0 {
		public, err := secret.ReadPublic(s.SecretsKey)
		if err != nil {
			return nil, err
		}
		if q.Box, err = c.box(s.Name, public, values); err != nil {
			return nil, err
		}
	}
	r, err := c.change(ctx, cluster.VerbSecret, s.Name, q)
	if err != nil {
		return nil, err
	}
	if r.Handed(q.ID) == nil && (r.Handover == nil || r.Handover.Nonce != q.ID) {
		doing("its workers restart without a drain; if its output depends on a secret, keep the old value until " +
			"it runs")
		return r, c.awaitSecrets(ctx, r)
	}
	done, err := c.handed(ctx, r, q.ID, doing)
	if cluster.CodeOf(err) == cluster.CodeConflict {
		return nil, fmt.Errorf("%w\nit keeps its old secrets; if the new ones are right, --no-drain restarts it "+
			"with them", err)
	} else if err != nil {
		return nil, err
	}
	return done.Record, c.watchForProblems(ctx, d)
}

// problemsShow is how long new workers are watched. An outage is a problem after a second.
const problemsShow = 3 * time.Second

// watchForProblems returns an error if a topology that was well gets into trouble with its new secrets. Probation does
// not show that of a source, or of a sink that has nothing to write yet.
func (c *Client) watchForProblems(ctx context.Context, before *cluster.Description) error {
	if troubleOf(before) != "" {
		return nil
	}
	name := before.Record.Spec.Name
	for until := time.Now().Add(problemsShow); time.Now().Before(until); {
		if err := retry.Sleep(ctx, cluster.HeartbeatEvery); err != nil {
			return err
		}
		d, err := c.progress(ctx, name)
		if err != nil {
			return fmt.Errorf("%s has the new secrets, and it is unknown whether they work: %w", name, err)
		}
		if trouble := troubleOf(d); trouble != "" {
			return fmt.Errorf("%s has the new secrets, and is in trouble since: %s\n"+
				"nothing is lost: if a value is wrong, give the right one or the old one", name, trouble)
		}
	}
	return nil
}

// troubleOf returns why a topology has failed, or waits for a system outside; "" if it does not.
func troubleOf(d *cluster.Description) string {
	if d.Record.Status == cluster.Failed {
		return d.Record.Reason
	}
	for _, p := range d.Problems {
		if p.Kind == health.Outage || p.Kind == health.Restarts {
			return p.Text
		}
	}
	return ""
}

// Reseal seals the secrets of a topology for a public key, unless they are. It reports whether it did. No worker
// restarts.
func (c *Client) Reseal(ctx context.Context, name string, opener *secret.Opener, public string) (bool, error) {
	d, err := c.Describe(ctx, name)
	if err != nil {
		return false, err
	}
	had := d.Record.Secrets()
	if !slices.ContainsFunc(had.Boxes, func(b cluster.Box) bool { return b.Sealed.For != public }) {
		return false, nil
	}
	for _, b := range had.Boxes {
		if err := c.verify(b.Artefact, artefact.OfBox(name, &b)); err != nil {
			return false, err
		}
	}
	values, err := opener.OpenAll(name, had)
	if err != nil {
		return false, fmt.Errorf("%w; give them again with \"askback secret %s\"", err, name)
	}
	q := cluster.SecretRequest{Name: name, Of: had.ID, ID: had.ID}
	if q.Box, err = c.box(name, public, values); err != nil {
		return false, err
	}
	_, err = c.change(ctx, cluster.VerbSecret, name, q)
	return err == nil, err
}

// box seals and signs secrets that come without a program.
func (c *Client) box(name, public string, values cluster.Secrets) (b *cluster.Box, err error) {
	b = &cluster.Box{Artefact: cluster.NoProgram(), Nonce: rand.Text()}
	if b.Sealed, err = secret.Seal(public, secret.UseOf(name, b), values); err != nil {
		return nil, err
	}
	return b, artefact.Sign(c.user, artefact.OfBox(name, b), &b.Artefact)
}

// restartWait is how long workers may take to stop, and to start with other secrets.
const restartWait = time.Minute

// awaitSecrets waits until each worker of a topology runs with the secrets of a record, or with later ones.
func (c *Client) awaitSecrets(ctx context.Context, r *cluster.Record) error {
	name, id := r.Spec.Name, r.Secrets().ID
	for until := time.Now().Add(restartWait); ; {
		d, err := c.progress(ctx, name)
		if err != nil {
			return fmt.Errorf("%s has the new secrets, but its workers may not yet: %w", name, err)
		}
		late := slices.IndexFunc(d.Workers, func(w cluster.WorkerStatus) bool {
			return w.Process == nil || w.Process.Secrets != id || w.Process.State != cluster.ProcessRunning
		})
		if late < 0 || d.Record.Secrets().ID != id {
			return nil
		}
		w := d.Workers[late]
		if time.Now().After(until) {
			return fmt.Errorf("%s has the new secrets, but worker %v does not run with them: it is %s; "+
				"\"askback describe %[1]s\" shows why", name, w.Slot, w.State)
		}
		if err := retry.Sleep(ctx, 4*handoverEvery); err != nil {
			return err
		}
	}
}
