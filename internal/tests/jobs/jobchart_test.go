//go:build linux

package jobs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/compat/deploy"
	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/kubetest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

const chart = "../../../deploy/helm/askback-job"

// least sets the values that have no default.
const least = "--set=image.repository=job,image.tag=v1,backup.ifLost=empty"

func TestJobChart(t *testing.T) {
	suite.System(t)
	ns := kubetest.Start(t).Namespace("jobs", "restricted")
	ns.Control()
	refusesValues(t, ns)
	replacesPod(t, ns)
	runsJob(t, ns)
}

func awaitChart(t *testing.T, what string, holds func() bool) {
	t.Helper()
	if !suite.Eventually(50*time.Millisecond, holds) {
		t.Fatalf("it does not happen that %s", what)
	}
}

func refusesValues(t *testing.T, ns *kubetest.Namespace) {
	for set, text := range map[string]string{
		"image.repository=":                  "repository",
		"persistance.size=1Gi":               "persistance",
		"args={--dir=/tmp/store}":            "args has --dir",
		"args={-probes,:1}":                  "probes.port",
		"backup.place=/data/backups":         "would be lost",
		"backup.place=/backups":              "no writable volume",
		"backup.ifLost=resume":               "set backup.place",
		"backup.place=/b,backup.ifLost=yes":  "ifLost",
		"ui.port=9090":                       "ui.port and probes.port are the same",
		"ports[0].name=a,ports[0].port=8080": "and ui.port are the same",
		"ports[0].name=a,ports[0].port=9090": "and probes.port are the same",
		"backup.ifLost=refuse":               "set backup.place, or accept that",
	} {
		if _, err := ns.Helm("template", chart, least, "--set="+set); err == nil || !regexp.MustCompile(`(?s)Error:.*`+text).MatchString(err.Error()) {
			t.Errorf("%s: %v; want an error with %q", set, err, text)
		}
	}
}

// No pod gets Ready here, as with a broken image. The controller must replace it all the same.
func replacesPod(t *testing.T, ns *kubetest.Namespace) {
	field := func(object, path string) string {
		return ns.Must(ns.Kubectl("get", object, "--ignore-not-found", "-ojsonpath={"+path+"}"))
	}
	notes := ns.Must(ns.Helm("install", "plain", chart, least, "--set=args={--from=s3://old/shop}"))
	if !strings.Contains(notes, "no backups") || !strings.Contains(notes, "with --from in args") {
		t.Errorf("want warnings of a job without backups, and of --from:\n%s", notes)
	}
	must.Do(t, ns.Admit("statefulset/plain"))
	awaitChart(t, "the pod is made", func() bool { return field("pod/plain-0", ".spec.containers[0].image") == "job:v1" })
	claim := field("pvc/data-plain-0", ".metadata.uid")

	ns.Must(ns.Helm("upgrade", "plain", chart, "--values=testdata/chart/all.yaml"))
	must.Do(t, ns.Admit("statefulset/plain"))
	awaitChart(t, "the pod is replaced", func() bool { return field("pod/plain-0", ".spec.containers[0].image") == "job:v2" })
	for _, c := range [][3]string{
		{"serviceaccount/writer", ".metadata.annotations.role", "writer"},
		{"pod/plain-0", ".spec.serviceAccountName", "writer"},
		{"pod/plain-0", ".spec.containers[0].envFrom[0].secretRef.name", "aws"},
		{"pod/plain-0", ".spec.nodeSelector.disk", "ssd"},
		{"service/plain", ".spec.ports[*].port", "9100 8443"},
	} {
		if got := field(c[0], c[1]); got != c[2] {
			t.Errorf("%s of %s is %q, want %q", c[1], c[0], got, c[2])
		}
	}

	ns.Must(ns.Helm("upgrade", "plain", chart, "--reuse-values", "--set=stopped=true"))
	awaitChart(t, "the pod is removed", func() bool { return field("pod/plain-0", ".metadata.name") == "" })
	ns.Must(ns.Helm("uninstall", "plain"))
	if after := field("pvc/data-plain-0", ".metadata['uid','deletionTimestamp']"); claim == "" || after != claim {
		t.Errorf("the claim was %q, and is %q", claim, after)
	}

	long := strings.Repeat("a", 53) // Helm's limit
	ns.Must(ns.Helm("install", long, chart, least, "--set=persistence.existingClaim=data-plain-0,serviceAccount.create=false,ui.enabled=false"))
	awaitChart(t, "a pod takes the claim", func() bool {
		return field("pod/"+long[:52]+"-0", ".spec.volumes[*].persistentVolumeClaim.claimName") == "data-plain-0"
	})
}

func chartImage(t *testing.T, version int) kubetest.Image {
	program := filepath.Join(janitor.Dir(t, "askback-image-"), "job")
	build := exec.Command("go", "build", "-o", program, fmt.Sprint("-ldflags=-s -X main.version=", version), "../../compat/deploy/job")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return kubetest.Image{Files: map[string]string{"/job": program}, Entrypoint: []string{"/job"}}
}

func runsJob(t *testing.T, ns *kubetest.Namespace) {
	images := map[int]kubetest.Image{1: chartImage(t, 1), 2: chartImage(t, 2)}
	ns.Must(ns.Kubectl("create", "secret", "generic", "kafka", "--from-literal=password=hunter2"))
	ns.Must(ns.Helm("install", "shop", chart, "--values=testdata/chart/shop.yaml"))
	pod := ns.Pod("shop", 0, images[1])
	out, since := pod.Claim("out"), 0
	start := func(version int, set ...string) {
		ns.Must(ns.Helm(append([]string{"upgrade", "shop", chart, "--values=testdata/chart/shop.yaml", fmt.Sprint("--set=image.tag=v", version)}, set...)...))
		pod.Image = images[version]
		_ = os.Remove(fmt.Sprint(out, "/reached-", version))
		if _, err := os.Stat(out); err == nil { // else the pod has no log yet
			since = len(pod.Log())
		}
		pod.Start()
	}
	exists := func(pattern string) func() bool {
		return func() bool { return len(must.Get(filepath.Glob(pattern))) > 0 }
	}
	works := func(version int) {
		t.Helper()
		pod.Await("readiness")
		awaitChart(t, "values pass", exists(fmt.Sprint(out, "/reached-", version)))
	}
	says := func(text string) {
		t.Helper()
		if log := pod.Log()[since:]; !strings.Contains(log, text) {
			t.Fatalf("the pod does not say %q:\n%s", text, log)
		}
	}
	drains := func() {
		t.Helper()
		if code := pod.Stop(); code != 0 {
			t.Fatalf("exit code %d after SIGTERM", code)
		}
	}
	sums := func() (lines string) {
		for _, part := range must.Get(filepath.Glob(out + "/sums.*[0-9]")) {
			lines += string(must.Get(os.ReadFile(part)))
		}
		return lines
	}
	check := func(want int) {
		t.Helper()
		if switches, err := deploy.Check(out); err != nil || switches != want {
			t.Fatalf("the output has %d changes of version, want %d: %v", switches, want, err)
		}
	}

	start(1)
	pod.Await("startup")
	works(1)
	must.Do(t, pod.Probe("liveness"))
	metrics := ns.Must(pod.Get("metrics", "/metrics"))
	_, limit, _ := strings.Cut(metrics, "\ngo_gc_gomemlimit_bytes ")
	limit, _, _ = strings.Cut(limit, "\n")
	if n, _ := strconv.ParseFloat(limit, 64); n != 450e6 || !strings.Contains(metrics, `askback_task_consumed_tuples_total{operator="sum"`) {
		t.Errorf("want a memory limit of 450 MB, and the tasks:\n%s", metrics)
	}
	if conn, err := pod.Dial("8080"); err == nil {
		_ = conn.Close()
		t.Error("the UI can be reached from outside the pod")
	}
	ns.Must(pod.Exec("bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/8080"))
	if secret := ns.Must(pod.Exec("cat", "/secrets/password/value")); secret != "hunter2" {
		t.Errorf("the secret is %q", secret)
	}
	drains()
	check(0)

	start(2)
	works(2)
	awaitChart(t, "version 2 has output", func() bool { return strings.Contains(sums(), " 2 2 ") })
	must.Do(t, os.WriteFile(out+"/hold", nil, 0o644))
	awaitChart(t, "tuples are in flight", exists(out+"/held"))
	pod.Kill()
	must.Do(t, os.Remove(out+"/hold"))

	const rescaled = "--set=args={--out=/out,--rate=5000,--parallel=sum=3}"
	start(1, rescaled, "--set=keepProgram=false")
	if code := pod.Wait(); code != 1 {
		t.Fatalf("exit code %d for another plan on a log that is not drained", code)
	}
	says("was not drained")
	start(1, rescaled, "--set=keepProgram=false,stayUpSeconds=3600")
	awaitChart(t, "the pod stays up", func() bool { return strings.Contains(pod.Log()[since:], "--stay-up") })
	must.Do(t, pod.Probe("liveness"))
	if pod.Probe("readiness") == nil {
		t.Error("a job that has failed is Ready")
	}
	ns.Must(pod.Exec("bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/8080"))
	if code := pod.Stop(); code != 1 {
		t.Fatalf("exit code %d after a failure and SIGTERM", code)
	}
	start(1, rescaled)
	works(1)
	says("first runs with --drain")
	drains()
	check(2)

	const backups = "--set=backup.place=/backups,backup.every=1s,backup.ifLost=refuse"
	start(1, backups)
	works(1)
	awaitChart(t, "there is a backup", exists(pod.Claim("backups")+"/*.savepoint"))
	drains()
	must.Do(t, os.RemoveAll(pod.Claim("data")))
	start(1, backups)
	if code := pod.Wait(); code != 1 {
		t.Fatalf("exit code %d after the loss of the volume", code)
	}
	says("--if-lost")
	for _, part := range must.Get(filepath.Glob(out + "/sums.*")) {
		must.Do(t, os.Remove(part))
	}
	start(1, backups, "--set=backup.ifLost=resume,backup.writeAgain={out,windows}")
	works(1)
	drains()
	says("from savepoint /backups/")
	if lines := sums(); lines == "" || strings.Contains(lines, "000000000000 ") {
		t.Errorf("the job has not gone on from the backup: %.200q", lines)
	}
}
