package bench

import (
	"cmp"
	"errors"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// A layout is a cluster on free ports of loopback.
type layout struct {
	secured bool
	hosts   int
	roles   []role // in the order of their start
}

// A role is a command line, which is started once for each name. $ stands for the name.
type role struct{ names, line string }

// A supervisor sees the death of its worker at once. The long detection only spares a busy one.
var lenient = " --log-level warn --detection " + cluster.MostDetection.String()

// devLayout is askback dev.
func devLayout(slots int) layout {
	return layout{hosts: 1, roles: []role{{"dev", "dev --listen 127.0.0.1:0 --http= --dir $ --slots " + strconv.Itoa(slots) + lenient}}}
}

// twoHosts has a host for standbys, and no limit on the memory of a worker.
var twoHosts = layout{hosts: 2, roles: []role{
	{"nats", "server --listen 127.0.0.1:0 --dir $"},
	{"bench", "nimbus --name $ --durability power" + lenient},
	{"a b", "supervisor --name $ --dir host-$ --slots 2 --worker-memory 0 --stop-workers --stop-wait 1s --cgroup none --log-level warn"},
}}

// securedLayout is the cluster of docs/guides/cluster.md, with TLS and credentials.
var securedLayout = layout{secured: true, hosts: 3, roles: []role{
	{"1 2 3", "server --config keys/server-$.conf"},
	{"1 2", "nimbus --name nimbus-$ --creds keys/nimbus.creds --trust keys/trust --issuer keys/issuer.json"},
	{"a b c", "supervisor --name $ --dir host-$ --slots 2 --creds keys/supervisor-$.creds --trust keys/trust --stop-workers --cgroup none"},
}}

// A deployment is a cluster that runs one job.
type deployment struct {
	*trial
	client *client.Client
	job    string
	pids   [][]int // by role
}

// deploy starts a cluster, and submits a job when all hosts are up. It fills in the program.
func (t *trial) deploy(l layout, j job, s client.Submission) *deployment {
	d := &deployment{trial: t, job: j.Kind}
	to := d.startRoles(l)
	for began := time.Now(); d.client == nil; t.sleep(50 * time.Millisecond) {
		err := d.dial(to, l.hosts)
		t.expect(err == nil || time.Since(began) < patience, "the cluster does not come up: %v", err)
	}
	s.Name, s.Path, s.Args = d.job, t.self, j.args()
	_, err := d.client.Submit(t.ctx, s)
	t.check(err)
	return d
}

func (d *deployment) startRoles(l layout) (to natscluster.Connection) {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ASKBACK_") })
	if l.secured {
		to = d.makeKeys()
		env = append(env, "ASKBACK_CA=keys/ca.pem")
		if me, err := user.Current(); err == nil && me.Uid != "0" {
			env = append(env, "ASKBACK_RUN_AS="+me.Username)
		}
	}
	for _, r := range l.roles {
		var pids []int
		var interrupts cleanups
		for name := range strings.FieldsSeq(r.names) {
			cmd := exec.Command(d.self, strings.Fields(roleProgram+" "+strings.ReplaceAll(r.line, "$", name))...)
			cmd.Dir, cmd.Env = d.dir, append(env, "ASKBACK_SERVER="+to.Servers)
			c := d.start(cmd, nil)
			for to.Servers == "" { // a server names the port that it has taken
				to.Servers = regexp.MustCompile(`nats://[^\s,]+`).FindString(c.line())
			}
			d.running.Go(func() { _ = c.Wait() }) // discards its output
			pids = append(pids, c.PID())
			interrupts.add(func() error { c.Interrupt(); return nil })
		}
		d.cleanups.add(interrupts.run) // the processes of a role end together
		d.pids = append(d.pids, pids)
	}
	return to
}

// makeKeys writes the credentials and the servers' configurations of securedLayout.
func (d *deployment) makeKeys() natscluster.Connection {
	d.expect(runtime.GOOS == "linux", "a cluster needs Linux")
	servers := make([]auth.Server, 3)
	for i := range servers {
		servers[i].Hosts = []string{"127.0.0.1"}
		for _, port := range []*int{&servers[i].Port, &servers[i].RoutePort} {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			d.check(err)
			defer l.Close() // not before all are chosen, so that they differ
			*port = l.Addr().(*net.TCPAddr).Port
		}
	}
	keys := filepath.Join(d.dir, "keys")
	made, err := auth.Init(keys, auth.Options{Servers: servers, Supervisors: []string{"a", "b", "c"}})
	d.check(err)
	return natscluster.Connection{Servers: made.Servers, CA: filepath.Join(keys, "ca.pem"), Creds: filepath.Join(keys, "operate.creds")}
}

// dial sets the client, if all hosts are up.
func (d *deployment) dial(to natscluster.Connection, hosts int) error {
	c, err := client.Dial(client.Options{Connection: to, Name: "askback bench", Timeout: patience})
	if err != nil {
		return err
	}
	list, err := c.List(d.ctx)
	if err != nil || len(list.Hosts) != hosts || slices.ContainsFunc(list.Hosts, func(h cluster.HostSummary) bool { return h.State != "up" }) {
		c.Close()
		return cmp.Or(err, errors.New("not all hosts are up"))
	}
	d.client = c
	d.cleanups.add(func() error { c.Close(); return nil })
	return nil
}

// describe returns how the job stands, unless it has failed.
func (d *deployment) describe() *cluster.Description {
	is, err := d.client.Describe(d.ctx, d.job)
	d.check(err)
	d.expect(is.Record.Status != cluster.Failed, "the job has failed: %s", is.Record.Reason)
	return is
}
