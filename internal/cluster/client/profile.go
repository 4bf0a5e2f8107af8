package client

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

const (
	profileEvery = 200 * time.Millisecond // how often a profile that is being taken is asked for
	profileLate  = 20 * time.Second       // how long after its duration it is given up
)

// Profile returns a profile of the process that runs a task, for "go tool pprof", and the slot of that process. It waits for the
// duration of the query, and breaks off when ctx ends.
func (c *Client) Profile(ctx context.Context, name string, task msgid.Alias, q profile.Query) (*cluster.ProfileReply, error) {
	if err := q.Check(); err != nil {
		return nil, err
	}
	request := cluster.ProfileRequest{Name: name, Task: task, Kind: q.Kind, Duration: q.Duration, Nonce: rand.Text()}
	for began := time.Now(); ; {
		reply, err := ask[*cluster.ProfileReply](ctx, c, cluster.Operate, cluster.VerbProfile, request)
		if err != nil || len(reply.Profile) > 0 {
			return reply, err
		}
		if time.Since(began) > q.Duration+profileLate {
			return nil, fmt.Errorf("the profile of %v does not end: does its worker start again and again? \"askback explain %s\" shows it", task, name)
		}
		if err := retry.Sleep(ctx, profileEvery); err != nil {
			return nil, err
		}
	}
}
