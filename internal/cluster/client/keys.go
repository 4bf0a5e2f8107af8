package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// mostAsked bounds the tasks of an operator that are asked for their keys: the busiest ones have the hottest.
const mostAsked = 32

// ByKey reports whether an operator reads a stream by key.
func ByKey(s *cluster.Spec, operator string) bool {
	return slices.ContainsFunc(s.Edges, func(e cluster.Edge) bool {
		return e.To == operator && slices.Contains([]string{"group by", "partial key", "by key"}, e.Grouping) // in the words of package topology
	})
}

// Keys returns the most frequent keys of an operator's busiest tasks, from samples of the tuples that came to them by key. An operator that
// reads no stream by key is a *cluster.RequestError.
func (c *Client) Keys(ctx context.Context, name, operator string) (all []cluster.TaskKeys, err error) {
	d, err := c.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	spec := &d.Record.Spec
	switch {
	case spec.Operator(operator) == nil:
		return nil, &cluster.RequestError{Code: cluster.CodeNotFound, Text: fmt.Sprintf("topology %s has no operator %.80q", name, operator)}
	case !ByKey(spec, operator):
		return nil, &cluster.RequestError{Code: cluster.CodeConflict, Text: fmt.Sprintf("operator %s reads no stream by key", operator)}
	}
	consumed := map[msgid.Alias]uint64{}
	for _, t := range cluster.Reported(d.Workers...) {
		consumed[t.Alias] = t.Consumed
	}
	for i := range spec.Operator(operator).Parallel {
		task := msgid.Alias{Operator: operator, Index: i}
		all = append(all, cluster.TaskKeys{Task: task, Consumed: consumed[task]})
	}
	slices.SortStableFunc(all, func(a, b cluster.TaskKeys) int { return cmp.Compare(b.Consumed, a.Consumed) })
	for i := range all[:min(len(all), mostAsked)] {
		reply, err := ask[*cluster.KeysReply](ctx, c, cluster.Operate, cluster.VerbKeys, cluster.KeysRequest{Name: name, Task: all[i].Task})
		if err != nil {
			return nil, err
		}
		all[i].KeysReply = *reply
	}
	return all, nil
}
