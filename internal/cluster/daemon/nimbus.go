package daemon

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/capacity"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/web"
)

// A nimbusProgram is nimbus with the settings of its command line.
type nimbusProgram struct {
	nimbus.Config
	common
	issuer string
}

func newNimbus() *nimbusProgram {
	n := &nimbusProgram{common: common{table: settings.New("nimbus")}}
	n.Detection, n.Lease, n.StopWait, n.LoginFor = cluster.Detection, 2*time.Second, 5*time.Second, 24*time.Hour
	n.KeepPrograms = 24 * time.Hour
	t := n.table
	AddConnection(t, &n.Connection)
	t.Add(&n.trust, settings.Setting{Name: "trust", Unit: "file", About: "the signers whose programs may run, from \"askback auth init\"; needed with --creds"})
	t.Add(&n.issuer, settings.Setting{Name: "issuer", Unit: "file", About: "by which workers get their permissions, as \"askback auth init\" makes it; needed with --creds"})
	t.Add(&n.Name, settings.Setting{Name: "name", Unit: "name", About: "the name of this nimbus", Otherwise: "the host's name and the process id"})
	t.Add(&n.Detection, settings.Setting{Name: "detection", About: "after how long without a sign of life a punctual supervisor is given up and its tasks move; one that is late has up to 3s; at least 300ms"})
	t.Add(&n.Lease, settings.Setting{Name: "lease", About: "after how long without a sign of life of the leading nimbus another leads; at least 1s"})
	t.Add(&n.StopWait, settings.Setting{Name: "stop-wait", About: "the supervisors' --stop-wait, their time for a worker to stop by itself: a topology's log outlives it"})
	t.Add(&n.LoginFor, settings.Setting{Name: "login-for", About: "how long a worker's permissions hold before it must renew them"})
	t.Add(&n.KeepPrograms, settings.Setting{Name: "keep-programs", About: "how long a program without a topology stays in the object store"})
	t.Add(&n.Replicas, settings.Setting{Name: "replicas", About: "the number of NATS servers that keep each record", Otherwise: "3 where there are as many, else 1"})
	t.Add((*string)(&n.Durability), settings.Setting{Name: "durability", Unit: "process or power",
		About: "the promise of the NATS servers' settings: acknowledged writes survive " +
			"crashes of processes, or (sync_interval: always) a power cut too",
		Otherwise: "power for the servers that \"askback auth init\" has configured, process without --issuer"})
	t.Add(&n.SyncInterval, settings.Setting{Name: "sync-interval", About: "the sync_interval of the NATS servers: a log keeps what is younger than three of them",
		Otherwise: "that of the servers' configurations that \"askback auth init\" made with --issuer, else 2m, which is NATS's own"})
	t.Add((*settings.Bytes)(&n.TaskLogSize), settings.Setting{Name: "task-log-size", About: "the room of a topology's log in the servers' store, unless its submission asks for another",
		Otherwise: "a quarter of what is free, from 16MiB to 4GiB"})
	n.addReports(t)
	return n
}

// NimbusCommand returns the program nimbus.
func NimbusCommand() *cobra.Command {
	n := newNimbus()
	return command(&cobra.Command{
		Use:   "nimbus",
		Short: "Decides which tasks of which topologies run where",
		Long: `Nimbus leads a cluster: it takes topologies that are submitted, places their tasks on supervisors, notices when a
supervisor is lost, and moves its tasks. Start two or three, on different hosts: one leads, and another takes over when
it is gone. While none runs, running topologies go on.

It needs a NATS server with JetStream ("askback server" starts one); its decisions are kept there, and nothing on
its own disk. Outside loopback it needs TLS and credentials: "askback auth init" makes them.`,
		Example: `  nimbus                                        with "askback server" on this machine
  nimbus --server tls://n1:4222,tls://n2:4222 --ca ca.pem --creds nimbus.creds --trust trust --issuer issuer.json
  nimbus --config /etc/askback/nimbus.yaml`,
		RunE: func(cmd *cobra.Command, _ []string) error { return n.run(cmd.Context(), cmd.ErrOrStderr()) },
	}, n.table)
}

func (n *nimbusProgram) run(ctx context.Context, logs io.Writer) (err error) {
	program, err := n.program(logs)
	if err != nil {
		return Usage(err)
	}
	key, shown, err := web.ChooseKey()
	if err != nil {
		return Usage(err)
	}
	if n.Listen != "" && n.Connection.Creds == "" {
		n.Log.Info("the web UI is served", zap.String("url", n.URL()+"/"+shown+"/"))
	}
	capacity.Follow()
	defer announce(ctx, n.Log, n.Expiries)()
	answers, close := Answers(program, n.Connection, key)
	defer close()
	return n.serve(ctx, answers, func() bool { return program.Health(ctx).Reason == "" }, program.Run)
}

// program makes the program of the settings. An error is one of these.
func (n *nimbusProgram) program(logs io.Writer) (made *nimbus.Nimbus, err error) {
	if n.Log, n.Trust, err = n.resolve(&n.Connection, logs); err != nil {
		return nil, err
	}
	issuer, err := issuer(n.Log, &n.Connection, n.issuer, n.Trust)
	if err != nil {
		return nil, err
	}
	if issuer != nil {
		n.Issuer = liveIssuer{issuer}
		n.SyncInterval = cmp.Or(n.SyncInterval, issuer.Get().SyncInterval())
		if issuer.Get().SyncsAlways() {
			n.Durability = cmp.Or(n.Durability, natslog.Power)
		}
		n.Unsynced = n.Durability == ""
	}
	n.Expiries = n.ownExpiries(n.Log, n.Connection, func() string { return "nimbus " + made.Name() })
	return nimbus.New(n.Config)
}
