package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/metrics/probe"
	"github.com/askback/askback/internal/web"
)

func uiCommand() *cobra.Command {
	var c clientFlags
	listen := "127.0.0.1:0"
	cmd := &cobra.Command{
		Use: "ui", Short: "Show the cluster in a browser", GroupID: groupTopologies, Args: exactly(0),
		Long: `Ui serves a page to browsers on this machine, until Ctrl-C, and prints its address. The page shows each topology as a live graph,
with its tasks, what holds them back, and each recovery with the tuples that were asked for. There topologies are killed, activated,
deactivated, rebalanced, saved and rolled back, and tasks restarted, too.

It asks the cluster with your credentials, and your role decides what you may do. The address holds a key: whoever has it acts as you, until
the command ends. "askback dev" has the page already.`,
		Example: `  askback ui
  askback ui --server tls://n1:4222 --ca ca.pem --creds view.creds --http 127.0.0.1:8080`,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: c.running(func(ctx context.Context, s *session, _ []string) error {
			if _, err := s.List(ctx); err != nil {
				return err
			}
			key := rand.Text()
			page := web.NewOperable(s, func() (*client.Client, error) {
				return client.Dial(client.Options{Connection: c.Connection, Name: "askback ui", Timeout: c.timeout})
			}, key)
			defer page.Close()
			at, close, err := probe.Serve(probe.Address{Listen: listen}, probe.Handlers{Ready: reachable(s), Metrics: http.NotFoundHandler(), Page: page})
			if err != nil {
				return usage(fmt.Errorf("--http: %w", err))
			}
			defer close()
			if s.say("the cluster is shown on http://%s/%s/", at, key); s.failed != nil {
				return s.failed
			}
			<-ctx.Done()
			return nil
		}),
	}
	cmd.Flags().StringVar(&listen, "http", listen, "address of the page, on loopback; port 0 is a free one")
	c.bind(cmd)
	return cmd
}

// A uiHealth is the answer of "askback ui" to /readyz.
type uiHealth struct {
	Ready bool `json:"ready"`
}

// reachable answers whether the cluster does.
func reachable(s *session) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), s.timeout)
		defer cancel()
		_, err := s.List(ctx)
		probe.Answer(w, err == nil, uiHealth{err == nil})
	}
}
