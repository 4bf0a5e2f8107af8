package clustertest

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestChart installs the chart by the commands of its page.
func TestChart(t *testing.T) {
	suite.System(t)
	t.Parallel()
	r := newRelease(t)
	r.shell(r.page("## Install a cluster"))
	r.ns.Must(r.ns.Kubectl("label", "namespace", r.ns.Name, "pod-security.kubernetes.io/enforce=restricted"))
	r.upgrade(r.sharing()...)
	for _, workload := range []string{"statefulset/askback-server", "deployment/askback-nimbus", "statefulset/askback-supervisor"} {
		must.Do(t, r.ns.Admit(workload))
	}
	r.refusesBadValues()
	const fields = `-ojsonpath={.spec.template.spec.containers[0].readinessProbe.initialDelaySeconds} {.spec.ports[*].appProtocol}`
	for object, want := range map[string]string{"statefulset/askback-server": "30", "service/askback-server": "tcp tcp"} {
		if got := strings.TrimSpace(r.ns.Must(r.ns.Kubectl("get", object, fields))); got != want {
			t.Errorf("%s has %q, want %q", object, got, want)
		}
	}
	r.survives()
	r.spreads()
}

func (r *release) refusesBadValues() {
	for value, want := range map[string]string{
		"server.replicas=5":                      "the Secret askback-server is for 3",
		"server.replicas=2":                      "replicas",
		"supervisor.replicas=17":                 "askback auth add keys askback-supervisor-16",
		"supervisor.slots=8":                     "each worker would have 230 MiB",
		"supervisor.slot=1":                      "slot",
		"supervisor.resources.limits.memory=2G":  "memory",
		"supervisor.resources.limits.memory=2e9": "memory",
		"probes.port=4222":                       "must differ",
		"supervisor.dataVolume.persistentVolumeClaim.claimName=one": "use ephemeral",
		"image.tag=": "set image.repository and image.tag",
	} {
		if _, err := r.ns.Helm("upgrade", "askback", r.chart, "--reuse-values", "--set", value); err == nil ||
			!strings.Contains(strings.Replace(err.Error(), value, "", 1), want) {
			r.t.Errorf("%s: %v; want %q", value, err, want)
		}
	}
	r.shell("askback auth add keys askback-supervisor-16 && askback auth secrets keys | kubectl apply --server-side -f -")
	r.upgrade("--dry-run=server", "--set=supervisor.replicas=17")

	_, err := r.ns.Helm("upgrade", "askback", r.chart, "--reuse-values", "--set=server.persistence.size=40Gi")
	r.shell(between(r.t, fmt.Sprint(err), `run "`, `"`) + " --wait=false")
	r.ns.Must(r.ns.Kubectl("patch", "statefulset/askback-server", "--type=merge", "-p", `{"metadata": {"finalizers": null}}`)) // as the garbage collector would
	r.upgrade("--set=server.persistence.size=40Gi")
}

// survives runs a job through a kill, a lost volume, and a restart of all pods with new keys.
func (r *release) survives() {
	t := r.t
	r.start(3, 2, 3)
	for pod, want := range map[int]string{3: "ca.pem issuer.json nimbus.creds trust", 5: "ca.pem secrets.seed supervisor.creds trust"} {
		if got := strings.Join(strings.Fields(r.ns.Must(r.pods[pod].Exec("ls", "/etc/askback"))), " "); got != want {
			t.Errorf("%s has the files %s, want %s", r.pods[pod].Name, got, want)
		}
	}
	job := r.submit(3)
	for _, w := range r.describe().Workers {
		if !strings.Contains(w.Limits, "memory 921 MiB by RLIMIT_DATA") {
			t.Errorf("the limits of worker %s: %q", place(w), w.Limits)
		}
	}
	for pod, limit := range map[int]int{0: 2 << 30, 3: 512 << 20} {
		want := fmt.Sprint("\ngo_gc_gomemlimit_bytes ", float64(limit/10*9), "\n")
		if !strings.Contains(r.ns.Must(r.pods[pod].Get("probes", "/metrics")), want) {
			t.Errorf("%s lacks the metric %s", r.pods[pod].Name, want)
		}
	}
	for pod, metric := range map[int]string{0: "askback_server_connections", 3: "askback_nimbus_leader", 5: "askback_task_"} {
		if text := r.ns.Must(r.pods[pod].Get("probes", "/metrics")); !strings.Contains(text, metric) {
			t.Errorf("%s has no metric %s", r.pods[pod].Name, metric)
		}
		if _, err := r.pods[pod].Get("probes", "/debug/pprof/heap"); err == nil {
			t.Errorf("%s gives a profile to anyone", r.pods[pod].Name)
		}
	}

	supervisor, server := r.pods[5], r.pods[2]
	supervisor.Kill()
	supervisor.Start()
	supervisor.Await("readiness")
	r.flows(job)
	server.Kill()
	must.Do(t, os.RemoveAll(server.Claim("data")))
	server.Start()
	server.Await("readiness")
	r.flows(job)

	before := r.ns.Must(server.Exec("cat", "/etc/askback/server-3.pem"))
	r.shell("askback auth rotate keys ca add") // Secrets and volumes still belong to the cluster
	r.shell(r.page("## Operate the cluster"))
	for _, pod := range slices.Backward(r.pods) {
		if code := pod.Stop(); code != 0 {
			t.Errorf("%s exits with %d after SIGTERM", pod.Name, code)
		}
		pod.Forget()
		pod.Start()
		pod.Await("readiness")
	}
	if r.ns.Must(server.Exec("cat", "/etc/askback/server-3.pem")) == before {
		t.Error("the certificate was not renewed")
	}
	r.complete(job)
	for _, pod := range r.pods {
		pod.Kill()
	}
}

// spreads has Kubernetes place the pods on three nodes although one is much emptier, and a fourth is
// full. Then it drains one.
func (r *release) spreads() {
	t := r.t
	r.upgrade("--set-json=supervisor.volumes=[],supervisor.volumeMounts=[],supervisor.replicas=4",
		`--set-json=server.affinity={"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100,
		"preference": {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["empty"]}]}}]}}`)
	for name, room := range map[string]string{"empty": `"cpu": "1000", "memory": "4Ti"`, "full": `"cpu": "1", "memory": "1Mi"`} {
		r.shell(fmt.Sprintf(`kubectl create -f- <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": %q,
			"labels": {"kubernetes.io/hostname": %[1]q}}, "status": {"allocatable": {%s, "pods": "100"}}}'`, name, room))
	}
	r.ns.Schedule(2, 3)
	var pods struct {
		Items []struct {
			Metadata struct {
				Name   string
				Labels map[string]string
			}
			Spec struct{ NodeName string }
		}
	}
	var nodes map[string][]string // of each role
	placed := func() bool {
		pods.Items = nil
		r.ns.Get("pods", &pods)
		nodes = map[string][]string{}
		for _, p := range pods.Items {
			role := p.Metadata.Labels["app.kubernetes.io/component"]
			nodes[role] = append(nodes[role], p.Spec.NodeName)
		}
		all := slices.Concat(slices.Collect(maps.Values(nodes))...)
		return len(all) == 9 && !slices.Contains(all, "")
	}
	r.eventually("all pods have nodes", placed)
	for role, on := range nodes {
		if len(slices.Compact(slices.Sorted(slices.Values(on)))) != min(len(on), 3) {
			t.Errorf("the pods of %s share nodes: %v", role, on)
		}
	}
	for _, p := range pods.Items { // as their kubelets would
		r.ns.Must(r.ns.Kubectl("patch", "pod", p.Metadata.Name, "--subresource=status", "-p",
			`{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}`))
	}
	r.eventually("each budget allows one disruption", func() bool {
		return r.ns.Must(r.ns.Kubectl("get", "pdb", "-ojsonpath={.items[*].status.disruptionsAllowed}")) == "1 1 1"
	})
	evict := func(pod string) error {
		file := filepath.Join(r.dir, "eviction")
		must.Do(t, os.WriteFile(file, must.Get(json.Marshal(map[string]any{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": map[string]string{"name": pod}})), 0o600))
		_, err := r.ns.Kubectl("create", "--raw", fmt.Sprintf("/api/v1/namespaces/%s/pods/%s/eviction", r.ns.Name, pod), "-f", file)
		return err
	}
	r.ns.Must(r.ns.Kubectl("cordon", nodes["server"][0]))
	r.ns.Must(r.ns.Kubectl("taint", "node", nodes["server"][0], "node.kubernetes.io/unschedulable:NoSchedule")) // as a controller would
	must.Do(t, evict("askback-server-0"))
	if err := evict("askback-server-1"); err == nil || !strings.Contains(err.Error(), "disruption budget") {
		t.Errorf("the eviction of a second server: %v", err)
	}
	r.ns.Must(r.ns.Kubectl("delete", "pod", "askback-server-0", "--force")) // no kubelet confirms its end
	var scheduled string
	r.eventually("the scheduler has seen the new server", func() bool {
		scheduled, _ = r.ns.Kubectl("get", "pod", "askback-server-0", `-ojsonpath={.status.conditions[?(@.type=="PodScheduled")].status}`)
		return scheduled != ""
	})
	if scheduled != "False" {
		t.Error("a drained server joins another on its node")
	}

	r.shell("kubectl -n streams delete pod askback-server-1 --force")
	r.eventually("one server is ready", func() bool {
		return r.ns.Must(r.ns.Kubectl("get", "statefulset/askback-server", "-ojsonpath={.status.readyReplicas}")) == "1"
	})
	notes := r.ns.Must(r.ns.Helm("upgrade", "askback", r.chart, "--reuse-values", "--set=server.shareNodes=true"))
	r.eventually("the controller knows the new template", func() bool {
		return r.ns.Must(r.ns.Kubectl("get", "pod/askback-server-2", "-ojsonpath={.metadata.deletionTimestamp}")) != ""
	})
	r.shell(between(t, notes, "To update all:", "To reach") + " --force")
	r.eventually("three servers share two nodes", placed)
}

// between returns the remedy in a message.
func between(t *testing.T, text, before, after string) string {
	t.Helper()
	_, rest, _ := strings.Cut(text, before)
	remedy, _, found := strings.Cut(rest, after)
	if !found {
		t.Fatalf("no %q and %q in %s", before, after, text)
	}
	return strings.TrimSpace(remedy)
}

// With isolateWorkers the supervisor is root at the level baseline, and its workers' user reaches none of its keys.
func TestChartIsolatesWorkers(t *testing.T) {
	suite.System(t)
	t.Parallel()
	r := newRelease(t)
	r.ns.Namespace(r.ns.Name, "restricted")
	notes := r.ns.Must(r.ns.Helm(append([]string{"install", "askback", r.chart, "--set=image.repository=askback,image.tag=v1",
		"--set=server.replicas=1,nimbus.replicas=1,supervisor.replicas=1,supervisor.isolateWorkers=true"}, r.sharing()...)...))
	r.shell(between(t, notes, "No pod starts until you run:", "To reach"))
	if err := r.ns.Admit("statefulset/askback-supervisor"); err == nil || !strings.Contains(err.Error(), "violates PodSecurity") {
		t.Errorf("at the level restricted: %v", err)
	}
	r.ns.Must(r.ns.Kubectl("label", "--overwrite", "namespace", r.ns.Name, "pod-security.kubernetes.io/enforce=baseline"))
	must.Do(t, r.ns.Admit("statefulset/askback-supervisor"))

	r.start(1, 1, 1)
	job, pod := r.submit(2), r.pods[2]
	w := r.describe().Workers[0]
	status := r.ns.Must(pod.Exec("cat", fmt.Sprintf("/proc/%d/status", w.PID)))
	if !strings.Contains(status, "\nUid:\t999\t") || !strings.Contains(status, "\nCapEff:\t0000000000000000") || !strings.Contains(w.Limits, "by RLIMIT_DATA") {
		t.Errorf("a worker, with the limits %q:\n%s", w.Limits, status)
	}
	for _, script := range []string{"cat /etc/askback/secrets.seed", "cat /etc/askback/supervisor.creds", "mkdir /var/lib/askback/other", "ls /var/lib/askback/supervisor/slots"} {
		if _, err := pod.Exec("setpriv", "--reuid=999", "--regid=999", "--clear-groups", "sh", "-c", script); err == nil || !strings.Contains(err.Error(), "Permission denied") {
			t.Errorf("%s, as the workers' user: %v", script, err)
		}
	}
	for _, pod := range r.pods { // as between helm uninstall and helm install
		if code := pod.Stop(); code != 0 {
			t.Errorf("%s exits with %d after SIGTERM", pod.Name, code)
		}
		pod.Forget()
	}
	r.refusesOtherKeys()
	for _, pod := range r.pods {
		pod.Start()
	}
	r.pods[0].Await("readiness")
	r.complete(job)
}

// refusesOtherKeys gives the stopped release the keys of a second "auth init", and then its own again.
func (r *release) refusesOtherKeys() {
	const (
		apply  = "askback auth secrets %s | kubectl apply --server-side -f -"
		remove = "kubectl -n streams delete secret askback-server askback-nimbus askback-supervisor\n"
	)
	r.shell("askback auth init other --kubernetes streams/askback --server-pods 1")
	if _, err := r.run(fmt.Sprintf(apply, "other")); strings.Count(fmt.Sprint(err), "field is immutable") != 3 {
		r.t.Errorf("the Secrets of other keys: %v", err)
	}
	r.shell(fmt.Sprintf(remove+apply, "other"))
	server := r.pods[0]
	if server.Start(); server.Wait() != 1 || !strings.Contains(server.Log(), "belongs to other keys") {
		r.t.Error("a server does not refuse a volume of other keys")
	}
	r.shell(fmt.Sprintf(remove+apply, "keys"))
}
