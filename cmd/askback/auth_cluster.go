package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/client"
)

// keysCluster reaches the cluster that a directory of keys is for.
type keysCluster struct{ servers string }

func (k *keysCluster) bind(cmd *cobra.Command) {
	cmd.Flags().StringVar(&k.servers, "server", os.Getenv(client.ServerVariable),
		"`URLs` of NATS servers to try before those of the configurations in DIR (or "+client.ServerVariable+")")
}

// eachJob calls f for each job of the cluster that may start a worker.
func (k *keysCluster) eachJob(ctx context.Context, dir string, f func(*client.Client, *cluster.Record) error) error {
	c, err := k.dial(dir)
	if err != nil {
		return err
	}
	defer c.Close()
	list, err := c.List(ctx)
	if err != nil {
		return err
	}
	for _, t := range list.Topologies {
		if t.Status == cluster.Completed || t.Status == cluster.Killing {
			continue
		}
		d, err := c.Describe(ctx, t.Name)
		if err == nil {
			err = f(c, &d.Record)
		}
		if err != nil && cluster.CodeOf(err) != cluster.CodeNotFound {
			return err
		}
	}
	return nil
}

// dial connects. The servers of another cluster fail the check of their certificate.
func (k *keysCluster) dial(dir string) (*client.Client, error) {
	configured, err := auth.Reach(dir)
	if err != nil {
		return nil, err
	}
	if k.servers != "" {
		named := configured
		named.Servers = k.servers
		if c, err := client.Dial(client.Options{Connection: named, Name: "askback auth"}); err == nil {
			return c, nil
		}
	}
	return client.Dial(client.Options{Connection: configured, Name: "askback auth"})
}
