package client

import (
	"context"

	"github.com/askback/askback/internal/cluster"
)

// History returns the rates and the lags of a topology over the last hour; nil if nimbus has recorded none.
func (c *Client) History(ctx context.Context, name string) (*cluster.History, error) {
	request := cluster.DescribeRequest{Name: name, History: true}
	d, err := ask[*cluster.Description](ctx, c, cluster.View, cluster.VerbDescribe, request)
	if err != nil {
		return nil, err
	}
	return d.History, nil
}
