package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/capacity"
	"github.com/askback/askback/internal/base/interrupt"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/beat"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/election"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/localkey"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

func serverCommand() *cobra.Command {
	var config, listen, dir string
	var http daemon.Listeners
	cmd := &cobra.Command{
		Use: "server", Short: "Run a NATS server with JetStream", GroupID: groupCluster, Args: exactly(0),
		Long: `Server runs a NATS server with JetStream, until SIGTERM or Ctrl-C.

Without --config it is one for development: it listens on this machine only, and its store is deleted at the end unless
--dir names a place for it. It admits only you, by a key in a private file. Your commands, nimbus, supervisors and jobs
find that file. Other NATS clients take it as an NKey seed: nats --nkey FILE.

With --config it is what nats-server is with that file, for production too: "askback auth init" makes one for each server
of a cluster. When another server of the cluster dies, new leaders are elected at once, and not after 5 to 10 s. SIGHUP makes it read the file and the certificates again. When its disk was full, it starts again in place
as soon as there is room. It does not listen to the network without TLS
and authorization: not for clients, websocket or MQTT clients, leaf nodes, other servers, nor, on any terms, for monitoring.`,
		Example: `  askback server
  askback server --dir ./nats
  askback server --config keys/server-1.conf`,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := namedDir(cmd); err != nil {
				return err
			}
			capacity.Follow()
			if config == "" {
				return developmentServer(interrupt.Context(cmd.Context(), syscall.SIGHUP), listen, dir, http, cmd.OutOrStdout(), cmd.ErrOrStderr())
			}
			if cmd.Flags().Changed("listen") || cmd.Flags().Changed("dir") {
				return usage(errors.New("--config sets the address and the store: leave out --listen and --dir"))
			}
			return configuredServer(cmd.Context(), config, http, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&config, "config", "", "configuration file of nats-server")
	flags.StringVar(&listen, "listen", "127.0.0.1:4222", "address for clients, on loopback; port 0 is a free one")
	flags.StringVar(&dir, "dir", "", "directory that keeps the store (default: a temporary one)")
	bindHTTP(flags, &http)
	return cmd
}

// namedDir returns an error if --dir is given and empty, as by a variable that is not set: the store would be deleted at the end.
func namedDir(cmd *cobra.Command) error {
	if dir := cmd.Flags().Lookup("dir"); dir.Changed && dir.Value.String() == "" {
		return usage(errors.New("--dir is empty, so the store would be deleted at the end: name a directory, or leave the flag out"))
	}
	return nil
}

// errOpenServer: a server would listen to the network, and any host could use it.
var errOpenServer = errors.New("a server that is reached from outside needs TLS and authorization: \"askback auth init\" makes a configuration for \"askback server --config\" that has both")

// developmentServer runs a server of the user on this machine until ctx ends.
func developmentServer(ctx context.Context, listen, dir string, http daemon.Listeners, out, complaints io.Writer) error {
	s, err := startOwnServer(listen, dir, storeStory(complaints))
	if err != nil {
		return err
	}
	stop, err := watchServer(http, func() *server.Server { return embed.NATS(s.Server) }, new(loaded))
	if err != nil {
		return errors.Join(err, s.Stop())
	}
	defer stop()
	fmt.Fprintf(out, "NATS with JetStream on %s, store in %s\n", s.URL(), s.Dir())
	fmt.Fprintf(out, "only you can connect, with the key in %s\n", s.key.Name())
	if dir == "" {
		fmt.Fprintln(out, "the store is deleted at the end; --dir keeps one")
	}
	<-ctx.Done()
	return s.Stop()
}

// storeStory prints that a server's store takes no writes, and why, or that it takes them again.
func storeStory(out io.Writer) func(error) {
	story := log.New(out, "", log.LstdFlags|log.Lmicroseconds) // as the NATS server writes the time
	return func(err error) {
		if err != nil {
			story.Printf("askback: %v; make room there or remove the cause, and it goes on by itself", err)
			return
		}
		story.Print("askback: the store of the NATS server takes writes again")
	}
}

// startServer starts the NATS server of startOwnServer.
func startServer(listen, dir string, key localkey.Key, onStore func(error)) (*embed.Server, error) {
	options := embed.Options{Dir: dir, Listen: listen, ClientKey: key.Public(), SyncAlways: true, OnStore: onStore}
	s, err := embed.Start(options)
	if errors.Is(err, embed.ErrListen) {
		err = fmt.Errorf("%w; is one running already? --listen 127.0.0.1:0 takes a free port", err)
	}
	return s, err
}

// serverTimeout is how long a server may take to be ready: it reads its store first.
const serverTimeout = time.Minute

// configuredServer runs nats-server with a file until ctx ends.
func configuredServer(ctx context.Context, config string, http daemon.Listeners, out, complaints io.Writer) error {
	hup := make(chan os.Signal, 1) // from the beginning: the signal would end a server that still reads its store
	signal.Notify(hup, syscall.SIGHUP)
	defer signal.Stop(hup)
	c := &configured{config: config, story: storeStory(complaints)}
	if err := c.start(); err != nil {
		return err
	}
	defer c.end()
	stop, err := watchServer(http, c.live.Load, &c.loaded)
	if err != nil {
		return err
	}
	defer stop()
	fmt.Fprintf(out, "NATS server %s on %s\n", c.s.Name(), c.s.Addr())
	defer routine.Start(ctx, func(ctx context.Context) {
		ends := func() []cluster.Expiry { return c.loaded.expiries(http, c.live.Load()) }
		daemon.Announce(ctx, ends, func(notice string) { c.live.Load().Warnf("%s", notice) })
	})()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-hup:
			err := c.reload()
			c.loaded.failed.Store(err != nil)
			if err != nil {
				c.s.Errorf("SIGHUP: the changes are not in force: %v", err)
			}
		case <-time.After(beat.Within(checkEvery)):
			if err := c.check(); err != nil {
				return err
			}
		}
	}
}

// Times of a configured server.
const (
	checkEvery   = time.Second
	longestPause = 30 * time.Second // between two restarts
)

// A configured server is nats-server with a file. A NATS server never writes again to a stream that has met a write error, and ends
// JetStream on a full disk: so it is started again in place when its store can be written to.
type configured struct {
	config string
	s      *server.Server
	live   atomic.Pointer[server.Server] // s, for other goroutines
	dir    string                        // of the store
	room   int64                         // the store's limit when the server started first; see start

	limit int64 // of the store, as this server was given it; 0: the server has chosen

	loaded loaded

	endElections func()

	story func(error)

	failed bool
	next   time.Time     // no restart before
	pause  time.Duration // before the restart after that
}

// start starts the server, at the address of the last one if there was one.
func (c *configured) start() error {
	o, err := readServer(c.config)
	if err != nil {
		return err
	}
	if c.s != nil {
		if at, ok := c.s.Addr().(*net.TCPAddr); ok {
			o.Port = at.Port
		}
	}
	o.NoSigs, c.dir = true, o.StoreDir // signals are ours
	if c.dir != "" {
		// The NATS server would make the directory with this mode, too, and reports it if it cannot.
		_ = os.MkdirAll(c.dir, 0o700)
		if err := stored.StampDir(c.dir); err != nil {
			return err
		}
	}
	if o.JetStreamMaxStore == 0 {
		// Without a limit of its own a NATS server takes three quarters of what is free when it starts. That is next to nothing if it starts again
		// as soon as its full disk takes a megabyte, and its streams would have no room for good.
		o.JetStreamMaxStore = c.room
	}
	c.limit = o.JetStreamMaxStore
	c.loaded.note(o)
	if c.s, err = server.NewServer(o); err != nil {
		return fmt.Errorf("NATS server: %w", err)
	}
	c.live.Store(c.s)
	c.s.ConfigureLogger()
	c.s.Start()
	if !c.s.ReadyForConnections(serverTimeout) {
		c.end()
		return fmt.Errorf("the NATS server was not ready within %v: the reason is in its log", serverTimeout)
	}
	if js := c.s.JetStreamConfig(); js != nil {
		c.room = max(c.room, js.MaxStore)
	}
	c.endElections = routine.Start(context.Background(), func(ctx context.Context) { election.Watch(ctx, c.s) })
	return nil
}

// reload puts the file into force again, unless it opens the server.
func (c *configured) reload() error {
	o, err := readServer(c.config)
	if err != nil {
		return err
	}
	// The server refuses the whole file if a limit that start has set is missing from it.
	o.JetStreamMaxStore = cmp.Or(o.JetStreamMaxStore, c.limit)
	if err := c.s.ReloadOptions(o); err != nil {
		return err
	}
	c.loaded.note(o)
	return nil
}

func (c *configured) end() {
	if c.endElections != nil {
		c.endElections()
	}
	c.s.Shutdown()
	c.s.WaitForShutdown()
}

// check starts the server again if its store has failed and can be written to.
func (c *configured) check() error {
	failure := embed.Failure(c.s)
	if failure == nil {
		if c.failed {
			c.story(nil)
		}
		if c.failed = false; time.Since(c.next) > time.Minute {
			c.pause = 0
		}
		return nil
	}
	err := embed.Probe(c.dir)
	if !c.failed {
		c.failed = true
		c.story(cmp.Or(err, error(&embed.StoreError{Dir: c.dir, Err: failure})))
	}
	if err != nil || time.Now().Before(c.next) {
		return nil
	}
	c.pause = min(max(2*c.pause, checkEvery), longestPause)
	c.next = time.Now().Add(c.pause)
	c.end()
	return c.start()
}

// readServer reads a configuration with which strangers cannot use the server.
func readServer(config string) (*server.Options, error) {
	o := &server.Options{Logtime: true}     // unless the file says otherwise; nats-server has that default from its flags
	var found interface{ Errors() []error } // there may be warnings only
	if err := o.ProcessConfigFile(config); err != nil && (!errors.As(err, &found) || len(found.Errors()) > 0) {
		return nil, fmt.Errorf("configuration of the NATS server: %w", err)
	}
	if err := checkServer(o); err != nil {
		return nil, fmt.Errorf("%s: %w", config, err)
	}
	return o, nil
}

// checkServer refuses a configuration with which strangers could use the server, or see what it serves.
func checkServer(o *server.Options) error {
	authorized := len(o.TrustedOperators) > 0 || len(o.TrustedKeys) > 0 || len(o.Users) > 0 || len(o.Nkeys) > 0 || o.Username != "" ||
		o.Authorization != "" || o.AuthCallout != nil
	switch {
	case !o.JetStream:
		return errors.New("JetStream is off: logs, assignments and artefacts are kept in it")
	case !natscluster.Loopback(o.Host) && (o.TLSConfig == nil || !authorized):
		return fmt.Errorf("it listens on %s: %w", o.Host, errOpenServer)
	case o.Websocket.Port != 0 && !natscluster.Loopback(o.Websocket.Host) && (o.Websocket.TLSConfig == nil || !authorized):
		return fmt.Errorf("websocket clients reach it on %s: %w", anyHost(o.Websocket.Host), errOpenServer)
	case o.MQTT.Port != 0 && !natscluster.Loopback(o.MQTT.Host) && (o.MQTT.TLSConfig == nil || !authorized):
		return fmt.Errorf("MQTT clients reach it on %s: %w", anyHost(o.MQTT.Host), errOpenServer)
	case o.LeafNode.Port != 0 && !natscluster.Loopback(o.LeafNode.Host) && (o.LeafNode.TLSConfig == nil || !authorized):
		return fmt.Errorf("leaf nodes reach it on %s: %w", anyHost(o.LeafNode.Host), errOpenServer)
	case o.Gateway.Port != 0 && !natscluster.Loopback(o.Gateway.Host) && o.Gateway.TLSConfig == nil:
		return fmt.Errorf("gateways reach it on %s without TLS: %w", anyHost(o.Gateway.Host), errOpenServer)
	case (o.HTTPPort != 0 || o.HTTPSPort != 0) && !natscluster.Loopback(cmp.Or(o.HTTPHost, o.Host)):
		return fmt.Errorf("monitoring on %s asks nobody for credentials, and shows connections, accounts and subjects: "+
			"give it an address on loopback, such as http: 127.0.0.1:8222", anyHost(cmp.Or(o.HTTPHost, o.Host)))
	case o.ProfPort != 0 && !natscluster.Loopback(o.Host):
		return fmt.Errorf("prof_port %d shows the server's memory on %s without credentials: leave it out", o.ProfPort, anyHost(o.Host))
	case o.Cluster.Port != 0 && !natscluster.Loopback(o.Cluster.Host) && o.Cluster.TLSConfig == nil:
		return fmt.Errorf("the other servers reach it on %s without TLS: %w", o.Cluster.Host, errOpenServer)
	}
	return nil
}

// anyHost names the host that a server listens on.
func anyHost(host string) string { return cmp.Or(host, server.DEFAULT_HOST) }
