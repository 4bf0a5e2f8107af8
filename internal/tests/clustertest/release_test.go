package clustertest

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/kubetest"
	"github.com/askback/askback/internal/testkit/must"
)

// A release is the chart of a cluster, installed as streams/askback, and the machine of its user.
type release struct {
	t          *testing.T
	ns         *kubetest.Namespace
	dir, chart string
	shared     string          // a volume of all supervisors, at the same path as here
	pods       []*kubetest.Pod // servers, nimbuses, supervisors
	forwarded  string          // the address that leads to the first server
}

func newRelease(t *testing.T) *release {
	r := &release{t: t, ns: &kubetest.Namespace{Server: kubetest.Start(t), Name: "streams"}, dir: janitor.Dir(t, "askback-chart-")}
	must.Do(t, os.Symlink(must.Get(filepath.Abs("../../../deploy")), r.dir+"/deploy"))
	r.chart = r.dir + "/deploy/helm/askback-cluster"
	r.shared = (&fixture{t: t, dir: r.dir}).shared("shared")
	return r
}

func (r *release) page(section string) string {
	script := shellBlocks(string(must.Get(os.ReadFile("../../../docs/guides/kubernetes.md"))), section)
	if script == "" {
		r.t.Fatalf("docs/guides/kubernetes.md has no commands under %q", section)
	}
	return script
}

// run runs commands as the user types them. It returns their standard output, or with an error all output.
func (r *release) run(script string) (string, error) {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = r.dir, append(r.ns.Env(), "PATH="+programs(r.t)+":"+os.Getenv("PATH"), "ASKBACK_TIMEOUT=60s",
		"ASKBACK_SERVER=tls://"+r.forwarded, "ASKBACK_CA=keys/ca.pem", "ASKBACK_CREDS=keys/operate.creds")
	out, err := cmd.Output()
	if exit, ok := err.(*exec.ExitError); ok {
		err = fmt.Errorf("%s: %w\n%s%s", script, err, out, exit.Stderr)
	}
	return string(out), err
}

func (r *release) shell(script string) {
	r.t.Helper()
	r.ns.Must(r.run(script))
}

func (r *release) upgrade(args ...string) {
	r.t.Helper()
	r.ns.Must(r.ns.Helm(append([]string{"upgrade", "askback", r.chart, "--reuse-values"}, args...)...))
}

// sharing returns Helm's flags for the shared volume.
func (r *release) sharing() []string {
	return []string{
		`--set-json=supervisor.volumes=[{"name": "shared", "persistentVolumeClaim": {"claimName": "shared"}}]`,
		fmt.Sprintf(`--set-json=supervisor.volumeMounts=[{"name": "shared", "mountPath": %q}]`, r.shared),
	}
}

// start starts all pods at once, and returns when they are ready.
func (r *release) start(servers, nimbuses, supervisors int) {
	must.Do(r.t, os.WriteFile(r.dir+"/passwd", []byte("askback-worker:x:999:999::/:/bin/false\n"), 0o644))
	image := kubetest.Image{Files: map[string]string{"/usr/local/bin": programs(r.t), "/etc/passwd": r.dir + "/passwd", goSource(): goSource()}}
	for role, workload := range []string{"askback-server", "deployment/askback-nimbus", "askback-supervisor"} {
		for n := range []int{servers, nimbuses, supervisors}[role] {
			pod := r.ns.Pod(workload, n, image)
			must.Do(r.t, os.MkdirAll(filepath.Dir(pod.Claim("shared")), 0o755))
			must.Do(r.t, os.Symlink(r.shared, pod.Claim("shared")))
			r.pods = append(r.pods, pod)
		}
	}
	for _, pod := range slices.Backward(r.pods) { // the servers last
		pod.Start()
	}
	for _, pod := range r.pods {
		for _, probe := range []string{"startup", "liveness", "readiness"} {
			pod.Await(probe)
		}
	}
	r.forward(r.pods[0])
}

// forward stands for kubectl port-forward.
func (r *release) forward(server *kubetest.Pod) {
	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	r.t.Cleanup(func() { _ = l.Close() })
	r.forwarded = l.Addr().String()
	pipe := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			if out, err := server.Dial("4222"); err != nil {
				_ = in.Close()
			} else {
				go pipe(in, out)
				go pipe(out, in)
			}
		}
	}()
}

func (r *release) eventually(what string, holds func() bool) {
	r.t.Helper()
	if !within(4*time.Minute, holds) {
		r.t.Fatalf("not within 4m: %s", what)
	}
}

// submit starts the word count "words", which runs until complete is called.
func (r *release) submit(workers int) *run {
	f := &fixture{t: r.t, dir: r.shared}
	job := f.newRun("words")
	job.text, job.gate = &text{glob: "net/[a-c]*.go"}, f.shared("gate")
	r.eventually("the job is submitted", func() bool {
		_, err := r.run(fmt.Sprintf(`askback describe words || askback submit "$(command -v counter)" --name words --workers %d -- -out %s -gate %s -rate %d '%s'`,
			workers, job.out, job.gate, calm, job.text.pattern()))
		if !unanswered(err) {
			must.Do(r.t, err)
		}
		return err == nil
	})
	r.flows(job)
	return job
}

// describe returns the description of the job as soon as nimbus knows all its workers.
func (r *release) describe() (d view.Description) {
	r.t.Helper()
	r.eventually("the job is described", func() bool {
		out, err := r.run("askback describe words --json")
		if unanswered(err) {
			return false
		}
		d = view.Description{}
		must.Do(r.t, json.Unmarshal([]byte(r.ns.Must(out, err)), &d))
		if d.Topology.Status == cluster.Failed {
			r.t.Fatalf("the job has failed: %s", d.Topology.Reason)
		}
		return d.Topology.Status == cluster.Completed ||
			len(d.Workers) > 0 && !slices.ContainsFunc(d.Workers, func(w view.Worker) bool { return unheard(w) || w.Limits == "" })
	})
	return d
}

func (r *release) flows(job *run) {
	r.t.Helper()
	before := job.passes()
	r.eventually("lines are read", func() bool { r.describe(); return job.passes() >= before+2 })
}

// complete ends the job's input, and compares its counts with those of a plain loop.
func (r *release) complete(job *run) {
	r.t.Helper()
	passes := job.finish()
	r.eventually("the job is complete", func() bool { return r.describe().Topology.Status == cluster.Completed })
	job.compare(passes)
}
