package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/internal/cluster"
)

// An UnknownError occurs when a request that changes something may have been carried out, though no answer says so.
type UnknownError struct {
	Check string // the command that shows whether it was
	Err   error  // why there is no answer
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("%v: nimbus may have carried out the request, or may yet; %q shows whether it has (%v)", cluster.ErrMayBeDone, e.Check, e.Err)
}

// Unwrap returns Err.
func (e *UnknownError) Unwrap() error { return e.Err }

// unknown returns the error of a request that changes something: an UnknownError, if it may have done so.
func unknown(err error, check string) error {
	if errors.Is(err, cluster.ErrMayBeDone) {
		return &UnknownError{Check: check, Err: err}
	}
	return err
}

// change sends a request that changes a topology.
func (c *Client) change(ctx context.Context, verb, name string, question any) (*cluster.Record, error) {
	record, err := ask[*cluster.Record](ctx, c, cluster.Operate, verb, question)
	return record, unknown(err, "askback describe "+name)
}
