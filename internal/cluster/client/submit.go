package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/secret"
)

// A Submission is a program to run.
type Submission struct {
	Path string   // of the executable
	Args []string // of it, in each worker
	// Secrets are files by the name that the program knows them by. They are sealed with the public key in the file
	// SecretsKey, which must be given with them.
	Secrets    map[string]string
	SecretsKey string
	Name       string   // default: the program's own name of its topology
	Workers    int      // default 1
	Tags       []string // required of its supervisors
	Inactive   bool     // its spouts emit nothing before activate
	// Resume is set to have the topology of that name, such as one that has failed, go on from its log with this program.
	// Workers, Tags and Inactive do not count then.
	// The topology is drained first, and Submit waits until it runs this program.
	Resume bool
	// NoDrain has it go on at once.
	NoDrain bool
	// Draining is called when the drain has begun. It may be nil.
	Draining func()

	// TaskLogSize is the room of the topology's log in bytes; 0 is nimbus's choice. It does not count with Resume.
	TaskLogSize int64

	// Timeout is how long the function Submit waits for a nimbus to answer. Default 10 s.
	Timeout time.Duration
	// Progress is called with the number of uploaded bytes of the program. It may be nil.
	Progress func(done, all int64)

	// Tell is called with what the user should know of the secrets and arguments that are not given again.
	// It may be nil.
	Tell func(string)

	kept   []string              // the job's secrets that Secrets does not replace
	move   cluster.SubmitRequest // the fields that a Move sets
	spec   *cluster.Spec         // see describe
	values cluster.Secrets       // likewise
}

// Submit connects to a cluster and submits a program; see Client.Submit.
func Submit(ctx context.Context, conn *natscluster.Connection, s Submission) (*cluster.Record, error) {
	if !s.Resume { // a fault of the program shows without a cluster
		if err := s.describe(ctx, cluster.Launch{}); err != nil {
			return nil, err
		}
	}
	c, err := Dial(Options{Connection: *conn, Name: "askback submit", Timeout: s.Timeout})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if s.Resume {
		return c.Submit(ctx, s)
	}
	return c.submit(ctx, s)
}

// Submit runs the program for its description, uploads it unless the cluster has it, signs it, and requests that it be
// run. It returns the record that nimbus has written. A refusal is a *cluster.RequestError, of CodeConflict if a topology
// of that name exists.
func (c *Client) Submit(ctx context.Context, s Submission) (*cluster.Record, error) {
	describe := func() error { return s.describe(ctx, cluster.Launch{}) }
	if s.Resume {
		describe = func() error { return c.describeResumed(ctx, &s) }
	}
	if err := describe(); err != nil {
		return nil, err
	}
	return c.submit(ctx, s)
}

// describeResumed describes a program that goes on with a job, and so with that job's secrets.
func (c *Client) describeResumed(ctx context.Context, s *Submission) error {
	if s.Name == "" { // the program names the job
		if err := s.describe(ctx, cluster.Launch{}); err != nil {
			return fmt.Errorf("%w\nif it lacks a secret that the job has, name the job with --name", err)
		}
	}
	if d, err := c.Describe(ctx, s.Name); err == nil {
		s.keepSecrets(d)
		s.keepArguments(&d.Record)
	} else if cluster.CodeOf(err) != cluster.CodeNotFound { // the submission words that refusal
		return err
	}
	if s.spec != nil && len(s.kept) == 0 {
		return nil
	}
	return s.describe(ctx, cluster.Launch{})
}

// keepArguments gives the program that resumes a job the arguments that the job has, unless it is given others.
// Without them its flags would have their defaults, and the output would change.
func (s *Submission) keepArguments(r *cluster.Record) {
	if s.Args != nil || len(r.Args) == 0 {
		return
	}
	s.Args = r.Args
	s.spec = nil // it was described without them
	if s.Tell != nil {
		s.Tell(fmt.Sprintf("it keeps its arguments: %q", s.Args))
	}
}

// describe reads the secrets, once, and runs the program for its Spec, which gets the submission's name.
func (s *Submission) describe(ctx context.Context, launch cluster.Launch) (err error) {
	if s.values == nil {
		if s.values, err = s.readSecrets(); err != nil {
			return err
		}
	}
	launch.Secrets = s.secretsToDescribe()
	if s.spec, err = SpecOf(ctx, s.Path, s.Args, launch); err != nil {
		return s.blameKept(err)
	}
	s.Name = cmp.Or(s.Name, s.spec.Name)
	s.spec.Name = s.Name
	return s.spec.Check()
}

// ErrSecret: a secret cannot be submitted. The message names it and the remedy.
var ErrSecret = errors.New("invalid secret")

func (s *Submission) readSecrets() (cluster.Secrets, error) {
	if len(s.Secrets) == 0 {
		return nil, nil
	}
	if s.SecretsKey == "" {
		return nil, fmt.Errorf("%w: without --secrets-key none can be sealed: name the file secrets.pub that \"askback auth init\" or \"askback dev\" has made", ErrSecret)
	}
	values := cluster.Secrets{}
	for name, path := range s.Secrets {
		err := cluster.CheckSecretName(name)
		if err == nil {
			values[name], err = secret.ReadFile(path)
		}
		if err != nil {
			return nil, fmt.Errorf("%w %q: %w", ErrSecret, name, err)
		}
	}
	return values, nil
}

// SecretsKeyVariable is the environment variable with the file that Submission.SecretsKey names.
const SecretsKeyVariable = "ASKBACK_SECRETS_KEY"

// SecretFile reads NAME=PATH.
func SecretFile(text string) (name, path string, err error) {
	name, path, ok := strings.Cut(text, "=")
	if err = cluster.CheckSecretName(name); err == nil && (!ok || path == "") {
		err = fmt.Errorf("%w %q: want NAME=PATH: the secret itself belongs into the file", ErrSecret, name)
	}
	return name, path, err
}

// seal seals the secrets for this submission's topology, program and arguments.
func (s *Submission) seal(sha string) (*cluster.Sealed, error) {
	if len(s.values) == 0 {
		return nil, nil
	}
	public, err := secret.ReadPublic(s.SecretsKey)
	if err != nil {
		return nil, err
	}
	return secret.Seal(public, secret.Use{Topology: s.Name, SHA256: sha, Args: s.Args}, s.values)
}

func (c *Client) submit(ctx context.Context, s Submission) (record *cluster.Record, err error) {
	err = c.guarded(ctx, cluster.Operate, cluster.VerbSubmit, func(ctx context.Context) error {
		record, err = c.submitProgram(ctx, s)
		if s.Resume && cluster.CodeOf(err) == cluster.CodeConflict {
			record, err = c.resubmit(ctx, s, err)
		}
		return err
	})
	if err != nil || !s.Resume {
		return record, err
	}
	return c.deployed(ctx, s, record)
}

// submitProgram is trySubmit, again if the program was there and was just removed as unused.
func (c *Client) submitProgram(ctx context.Context, s Submission) (*cluster.Record, error) {
	record, err := c.trySubmit(ctx, s)
	if cluster.CodeOf(err) == cluster.CodeNotFound {
		return c.trySubmit(ctx, s)
	}
	return record, err
}

// trySubmit uploads the program unless the cluster has it, and submits it. A submission that nimbus refuses for its name is not uploaded.
func (c *Client) trySubmit(ctx context.Context, s Submission) (*cluster.Record, error) {
	list, err := c.listed(ctx)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(list.Topologies, func(t cluster.Summary) bool { return t.Name == s.Name }) != s.Resume {
		sha, size, err := artefact.Sum(s.Path)
		if err != nil {
			return nil, err
		}
		record, err := c.requestSubmit(ctx, s, cluster.Artefact{SHA256: sha, Size: size})
		// Of a new topology only the program can be missing: its name is free by now. With Resume it is the
		// topology that is missing, or submitProgram tries again.
		if s.Resume || cluster.CodeOf(err) != cluster.CodeNotFound {
			return record, err
		}
	}
	a, err := artefact.Put(ctx, c.nc, c.user, c.subjects, s.Path, s.Progress)
	if err != nil {
		if now, asked := c.listed(ctx); asked == nil && now.Store.Full != "" {
			return nil, &cluster.RequestError{Code: cluster.CodeUnavailable, Text: fmt.Sprintf("%s cannot be uploaded: %s", s.Path, now.Store.Full)}
		}
		return nil, err
	}
	return c.requestSubmit(ctx, s, a)
}

// listed is List within the timeout of a request.
func (c *Client) listed(ctx context.Context) (*cluster.ListReply, error) {
	return request[*cluster.ListReply](ctx, c, cluster.View, cluster.VerbList, struct{}{})
}

// requestSubmit signs a program, and requests that it be run.
func (c *Client) requestSubmit(ctx context.Context, s Submission, a cluster.Artefact) (*cluster.Record, error) {
	sealed, err := s.seal(a.SHA256)
	if err != nil {
		return nil, err
	}
	nonce := cmp.Or(s.move.Nonce, rand.Text())
	if err := artefact.Sign(c.user, artefact.Statement{Name: s.Name, Args: s.Args, Sealed: sealed, Nonce: nonce}, &a); err != nil {
		return nil, err
	}
	record, err := request[*cluster.Record](ctx, c, cluster.Operate, cluster.VerbSubmit, cluster.SubmitRequest{
		Spec: *s.spec, Artefact: a, Args: s.Args, Sealed: sealed, Workers: cmp.Or(s.Workers, 1), Tags: s.Tags, Inactive: s.Inactive, Resume: s.Resume, NoDrain: s.NoDrain, TaskLogSize: s.TaskLogSize, Nonce: nonce,
		Upgrade: s.move.Upgrade, Parallel: s.move.Parallel, Rescaled: s.move.Rescaled, From: s.move.From, Choices: s.move.Choices, DryRun: s.move.DryRun,
	})
	if err != nil {
		return nil, fmt.Errorf("submit %s: %w", s.Name, unknown(err, "askback describe "+s.Name))
	}
	return record, nil
}
