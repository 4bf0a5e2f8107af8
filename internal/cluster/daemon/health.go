package daemon

import (
	"context"
	"net/http"
	"slices"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/cluster/supervisor"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/metrics"
	"github.com/askback/askback/internal/metrics/probe"
)

// common holds the settings that nimbus and supervisor have besides their Config.
type common struct {
	table *settings.Table
	Listeners
	trust         string
	level, format string // of the log
}

// addReports adds the settings of how the program tells of itself.
func (h *common) addReports(t *settings.Table) {
	t.Add(&h.Listen, settings.Setting{Name: "http", Unit: "address, such as 127.0.0.1:8080",
		About: "where /metrics, /readyz, /livez and /healthz are answered, and by a nimbus without --creds " +
			"the page for browsers, at a URL with a key that is logged (or set by ASKBACK_UI_KEY); " +
			"outside loopback it needs --http-cert and --http-key",
		Otherwise: "nowhere"})
	t.Add(&h.Cert, settings.Setting{Name: "http-cert", Unit: "file", About: "the certificate of --http for TLS, in PEM; a renewed one counts at once"})
	t.Add(&h.Key, settings.Setting{Name: "http-key", Unit: "file", About: "the key of --http-cert, in PEM"})
	t.Add(&h.Probes, settings.Setting{Name: "probes", Unit: "address, such as :9090", About: AboutProbes, Otherwise: "nowhere"})
	h.level = "info"
	t.Add(&h.level, settings.Setting{Name: "log-level", Unit: "debug, info, warn or error", About: "how much is logged, to standard error"})
	t.Add(&h.format, settings.Setting{Name: "log-format", Unit: "json or text", About: "how it is logged", Otherwise: "text on a terminal, else json"})
}

// serve answers requests while run runs, if there is an address.
func (h *common) serve(ctx context.Context, answers probe.Handlers, ready func() bool, run func(context.Context) error) error {
	close, err := h.Serve(answers, ready)
	if err != nil {
		return err
	}
	defer close()
	return run(ctx)
}

// A nimbusHealth is the answer of nimbus to /readyz.
type nimbusHealth struct {
	Ready  bool   `json:"ready"`
	Reason string `json:"reason,omitempty"` // why it is not ready
	Leader string `json:"leader,omitempty"` // the nimbus that leads
	// Topologies are those with a problem, as in askback list; left out unless this nimbus leads.
	Topologies []view.Summary `json:"topologies,omitempty"`
}

func nimbusReady(n *nimbus.Nimbus) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		h := n.Health(r.Context())
		a := nimbusHealth{Ready: h.Reason == "", Reason: h.Reason, Leader: h.Leader}
		if h.List != nil {
			a.Topologies = slices.DeleteFunc(view.OfList(h.List).Topologies, well)
		}
		probe.Answer(w, a.Ready, a)
	}
}

// DevMetrics returns the metrics of a process that is nimbus and supervisor.
func DevMetrics(n *nimbus.Nimbus, s *supervisor.Supervisor) http.Handler {
	return metrics.Handler(metrics.Dev(clusterOf(n), hostOf(s)), metrics.Channels(s.Channels))
}

func clusterOf(n *nimbus.Nimbus) func() metrics.Cluster {
	return func() metrics.Cluster {
		h := n.Health(context.Background()) // it bounds its time
		return metrics.Cluster{Ready: h.Reason == "", List: h.List, NATS: h.NATS, Expiries: n.Expiries()}
	}
}

// well reports whether askback list shows nothing that keeps a topology from its work.
func well(t view.Summary) bool {
	if t.Status == cluster.Failed || t.Status == cluster.Waiting {
		return false
	}
	return len(t.Problems) == 0 && t.Shortage == "" && t.Failure == nil && (t.TaskLog == nil || !t.TaskLog.Full)
}

func supervisorMetrics(s *supervisor.Supervisor) http.Handler {
	return metrics.Handler(metrics.Supervisor(hostOf(s)), metrics.Channels(s.Channels))
}

func hostOf(s *supervisor.Supervisor) func() metrics.Host {
	return func() metrics.Host {
		h := s.Health()
		return metrics.Host{
			Ready: h.Reason == "", Slots: h.Host.Host.Slots, Workers: h.Workers, NATS: h.NATS, Expiries: s.Expiries(),
		}
	}
}

// A supervisorHealth is the answer of a supervisor to /readyz.
type supervisorHealth struct {
	Ready      bool           `json:"ready"`
	Reason     string         `json:"reason,omitempty"` // why it is not ready
	Supervisor string         `json:"supervisor"`
	Processes  []view.Process `json:"processes"` // workers that do not run
}

func supervisorReady(s *supervisor.Supervisor) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		h := s.Health()
		host := view.OfList(&cluster.ListReply{Hosts: []cluster.HostSummary{h.Host}}).Supervisors[0]
		runs := func(p view.Process) bool { return p.State == cluster.ProcessRunning || p.Error == "" }
		probe.Answer(w, h.Reason == "", supervisorHealth{
			Ready: h.Reason == "", Reason: h.Reason, Supervisor: host.Name, Processes: slices.DeleteFunc(host.Processes, runs),
		})
	}
}
