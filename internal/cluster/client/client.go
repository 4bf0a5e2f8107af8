package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
)

// Errors of a Client.
var (
	// ErrDenied occurs when the user lacks a permission. The message names the role that has it.
	ErrDenied = errors.New("not permitted")
	// ErrUnreachable occurs when no server can be connected to.
	ErrUnreachable = errors.New("the cluster cannot be reached")
)

// Options configure a Client.
type Options struct {
	Connection natscluster.Connection
	Name       string        // of the connection, as NATS servers show it; default "askback"
	Timeout    time.Duration // for connecting, and for an answer; default 10 s
	OnWaiting  func()        // called once for each request that has no answer after 700 ms; may be nil
}

// waitingAfter is the time after which OnWaiting is called.
const waitingAfter = 700 * time.Millisecond

// A Client sends requests to a cluster on behalf of a user. Its methods may be called from any goroutine.
type Client struct {
	nc       *nats.Conn
	subjects natscluster.Subjects
	user     *natscluster.User
	opt      Options
	denied   chan error // the first denial: NATS reports it asynchronously
}

// Dial connects to a cluster. Close ends the connection.
func Dial(o Options) (*Client, error) {
	o.Name, o.Timeout = cmp.Or(o.Name, "askback"), cmp.Or(o.Timeout, 10*time.Second)
	user, err := o.Connection.User()
	if err != nil {
		return nil, err
	}
	c := &Client{subjects: o.Connection.Subjects(), user: user, opt: o, denied: make(chan error, 1)}
	c.nc, err = o.Connection.Connect(o.Name, user, nats.ErrorHandler(c.onError), nats.Timeout(o.Timeout))
	switch {
	case errors.Is(err, nats.ErrAuthorization), errors.Is(err, nats.ErrAuthExpired):
		return nil, fmt.Errorf("%w: %w", ErrDenied, err)
	case errors.Is(err, nats.ErrNoServers), errors.Is(err, nats.ErrTimeout), errors.Is(err, os.ErrDeadlineExceeded),
		errors.Is(err, io.EOF), errors.As(err, new(syscall.Errno)): // the last two: the server ends
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	case err != nil:
		return nil, err
	}
	return c, nil
}

// Close ends the connection.
func (c *Client) Close() { c.nc.Close() }

func (c *Client) onError(_ *nats.Conn, _ *nats.Subscription, err error) {
	// After a failed upload package jetstream purges what came of it, which users may not and nimbus does. That denial would hide the
	// failure.
	if errors.Is(err, nats.ErrPermissionViolation) && !strings.Contains(err.Error(), "$JS.API.STREAM.PURGE.OBJ_") {
		routine.Offer(c.denied, err)
	}
}

// ask sends a request to the leading nimbus.
func ask[Answer any](ctx context.Context, c *Client, role cluster.Role, verb string, question any) (answer Answer, err error) {
	err = c.guarded(ctx, role, verb, func(ctx context.Context) error {
		answer, err = request[Answer](ctx, c, role, verb, question)
		return err
	})
	return answer, err
}

// request is ask for a caller that is guarded already.
func request[Answer any](ctx context.Context, c *Client, role cluster.Role, verb string, question any) (Answer, error) {
	defer routine.Start(ctx, func(ctx context.Context) {
		if retry.Sleep(ctx, waitingAfter) == nil && c.opt.OnWaiting != nil {
			c.opt.OnWaiting()
		}
	})()
	ctx, stop := context.WithTimeout(ctx, c.opt.Timeout)
	defer stop()
	return natscluster.RequestAs[Answer](ctx, c.nc, c.user, c.subjects.UserAPI(role, verb, c.user.Key()), question)
}

// guarded calls f, and cancels its context when the server denies something meanwhile: then the error is ErrDenied.
func (c *Client) guarded(ctx context.Context, role cluster.Role, verb string, f func(context.Context) error) error {
	guarded, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := routine.Start(guarded, func(ctx context.Context) {
		select {
		case err := <-c.denied:
			cancel(denied(verb, role, err))
		case <-ctx.Done():
		}
	})
	err := f(guarded)
	cause := context.Cause(guarded)
	stop()
	switch {
	case err == nil || cause == nil:
		return err
	case errors.Is(cause, context.DeadlineExceeded) && unavailable(err): // it says why the time has run out
		return err
	case errors.Is(cause, context.Canceled) && errors.Is(err, cluster.ErrMayBeDone):
		if errors.Is(err, cause) {
			return err
		}
		return fmt.Errorf("%w: %w", cause, err)
	}
	return cause
}

func denied(verb string, role cluster.Role, err error) error {
	return fmt.Errorf("%w: %w; %s needs the role %s", ErrDenied, err, verb, role)
}

// List returns all topologies and supervisors.
func (c *Client) List(ctx context.Context) (*cluster.ListReply, error) {
	return ask[*cluster.ListReply](ctx, c, cluster.View, cluster.VerbList, struct{}{})
}

// Describe returns a topology with the state of its workers and tasks.
func (c *Client) Describe(ctx context.Context, name string) (*cluster.Description, error) {
	return ask[*cluster.Description](ctx, c, cluster.View, cluster.VerbDescribe, cluster.NameRequest{Name: name})
}

// recordAfter returns the record of a topology after a pause.
func (c *Client) recordAfter(ctx context.Context, pause time.Duration, name string) (*cluster.Record, error) {
	if err := retry.Sleep(ctx, pause); err != nil {
		return nil, err
	}
	d, err := c.progress(ctx, name)
	if err != nil {
		return nil, err
	}
	return &d.Record, nil
}

// takeover is the time in which the NATS servers elect a leader, and a nimbus takes the lease after that.
const takeover = 30 * time.Second

// progress is Describe for a command that waits for the end of what it has begun. The next nimbus carries that on, so
// progress outlasts a takeover, even with a shorter Timeout.
func (c *Client) progress(ctx context.Context, name string) (*cluster.Description, error) {
	until := time.Now().Add(takeover)
	for {
		d, err := c.Describe(ctx, name)
		if !unavailable(err) || ctx.Err() != nil || time.Now().After(until) {
			return d, err
		}
	}
}

// Kill ends a topology: its spouts at once, its workers and its log after wait.
func (c *Client) Kill(ctx context.Context, name string, wait time.Duration) (*cluster.Record, error) {
	return c.change(ctx, cluster.VerbKill, name, cluster.KillRequest{Name: name, Wait: wait})
}

// Activate lets the spouts of a topology emit, also those of one that has failed.
func (c *Client) Activate(ctx context.Context, name string) (*cluster.Record, error) {
	return c.change(ctx, cluster.VerbActivate, name, cluster.NameRequest{Name: name})
}

// Deactivate keeps the spouts of a topology from emitting.
func (c *Client) Deactivate(ctx context.Context, name string) (*cluster.Record, error) {
	return c.change(ctx, cluster.VerbDeactivate, name, cluster.NameRequest{Name: name})
}

// Restart ends one task as by a crash. It is restored.
func (c *Client) Restart(ctx context.Context, name string, task msgid.Alias) (*cluster.Record, error) {
	return c.change(ctx, cluster.VerbRestart, name, cluster.RestartRequest{Name: name, Task: task, Nonce: rand.Text()})
}

// Skip activates a failed topology without the tuple that its failure names.
func (c *Client) Skip(ctx context.Context, name, tuple string) (*cluster.Record, error) {
	return c.change(ctx, cluster.VerbSkip, name, cluster.SkipRequest{Name: name, Tuple: tuple})
}

// SetTaskLog gives the log of a topology room for that many bytes.
func (c *Client) SetTaskLog(ctx context.Context, name string, size int64) (*cluster.Record, error) {
	return c.change(ctx, cluster.VerbTaskLog, name, cluster.TaskLogRequest{Name: name, Size: size})
}

// SetLogLevel changes for a while how much the workers of a topology log.
func (c *Client) SetLogLevel(ctx context.Context, name, level string, length time.Duration) (*cluster.Record, error) {
	return c.change(ctx, cluster.VerbLevel, name, cluster.LevelRequest{Name: name, Level: level, For: length})
}

// RemoveHost makes nimbus forget a supervisor that is gone.
func (c *Client) RemoveHost(ctx context.Context, name string) (*cluster.Host, error) {
	host, err := ask[*cluster.Host](ctx, c, cluster.Admin, cluster.VerbRemove, cluster.NameRequest{Name: name})
	return host, unknown(err, "askback list")
}

// Programs returns the programs in the object store, and removes those that no topology has if that is asked for.
func (c *Client) Programs(ctx context.Context, q cluster.ProgramsRequest) (*cluster.ProgramsReply, error) {
	reply, err := ask[*cluster.ProgramsReply](ctx, c, cluster.Operate, cluster.VerbPrograms, q)
	if q.Remove {
		err = unknown(err, "askback programs")
	}
	return reply, err
}

// Rebalance places a topology afresh on a number of workers; 0 is as many as before.
func (c *Client) Rebalance(ctx context.Context, name string, workers int) (*cluster.Record, error) {
	return c.change(ctx, cluster.VerbRebalance, name, cluster.RebalanceRequest{Name: name, Workers: workers})
}

// Rescaled gives steps other numbers of tasks, and waits until the topology has them. It calls begins
// when the change has begun, and doing, which may be nil, with each stage. The handover's result is
// empty if there was none. If it fails, the topology goes on as before, and the error is a
// *cluster.RequestError of CodeConflict.
func (c *Client) Rescaled(
	ctx context.Context, name string, parallel map[string]int, choices savepoint.Choices, begins func(), doing func(string),
) (*Outcome, error) {
	q := cluster.RebalanceRequest{Name: name, Parallel: parallel, Choices: choices, Nonce: rand.Text()}
	r, err := c.change(ctx, cluster.VerbRebalance, name, q)
	if err != nil {
		return nil, err
	}
	if r.Handover != nil && r.Handover.Nonce == q.Nonce || r.Handed(q.Nonce) != nil {
		begins()
		return c.handed(ctx, r, q.Nonce, doing)
	}
	return &Outcome{Record: r}, nil
}
