package main

import (
	"cmp"
	"net/http"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/spf13/pflag"

	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/metrics"
	"github.com/askback/askback/internal/metrics/probe"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// bindHTTP adds the flags of the address where a server reports how it is.
func bindHTTP(flags *pflag.FlagSet, a *daemon.Listeners) {
	flags.StringVar(&a.Listen, "http", "", "`address`, such as 127.0.0.1:8080, where /metrics, /readyz, /livez and /healthz are answered; outside loopback it needs --http-cert and --http-key")
	flags.StringVar(&a.Cert, "http-cert", "", "the certificate of --http for TLS, in PEM")
	flags.StringVar(&a.Key, "http-key", "", "the key of --http-cert, in PEM")
	flags.StringVar(&a.Probes, "probes", "", "`address`, such as :9090, "+daemon.AboutProbes)
}

// A serverHealth is the answer of a NATS server to /readyz.
type serverHealth struct {
	Ready  bool   `json:"ready"`
	Reason string `json:"reason,omitempty"` // why it is not ready
	Server string `json:"server"`
}

// watchServer answers requests about the NATS server that runs, until close is called. Without an address it does nothing.
func watchServer(a daemon.Listeners, running func() *server.Server, files *loaded) (close func(), err error) {
	health := func() serverHealth {
		s := running()
		h := serverHealth{Server: s.Name()}
		if err := embed.Failure(s); err != nil {
			h.Reason = "its store has failed: " + err.Error()
		} else if status := s.Healthz(&server.HealthzOptions{}); status.StatusCode != http.StatusOK {
			h.Reason = cmp.Or(status.Error, status.Status)
		}
		h.Ready = h.Reason == ""
		return h
	}
	return a.Serve(probe.Handlers{
		Ready: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			h := health()
			probe.Answer(w, h.Ready, h)
		}),
		Metrics: metrics.Handler(metrics.Server(func() metrics.NATSServer {
			state := metrics.NATSServer{Ready: health().Ready, ReloadFailed: files.failed.Load()}
			state.Expiries = files.expiries(a, running())
			if v, err := running().Varz(nil); err == nil {
				state.Connections, state.SlowConsumers, state.Received, state.Sent = v.Connections, v.SlowConsumers, v.InBytes, v.OutBytes
				if v.JetStream.Stats != nil && v.JetStream.Config != nil {
					state.Stored, state.StoreSize = v.JetStream.Stats.Store, uint64(max(0, v.JetStream.Config.MaxStore))
				}
			}
			return state
		}), nil),
	}, func() bool { return health().Ready })
}
