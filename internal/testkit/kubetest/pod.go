//go:build linux

package kubetest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/netlab"
	"github.com/askback/askback/internal/testkit/proc"
)

// An Image stands for the image of all containers of a pod.
type Image struct {
	Files      map[string]string // by their paths in the container: files and directories of this machine, read-only
	Entrypoint []string
}

// A Pod is one of a StatefulSet or a Deployment. Its init containers run, and its first container.
type Pod struct {
	Name, IP string
	Image    Image // a change takes effect at Start

	t             testing.TB
	ns            *Namespace
	workload, dir string
	host          *netlab.Host
	set           statefulSet
	cmd           *exec.Cmd
	process       *proc.Process
	become        []string // the command that drops the privileges
}

// Pod gives a pod its address and its names, and does not start it. The workload is the name of
// a StatefulSet, or "deployment/NAME".
func (n *Namespace) Pod(workload string, ordinal int, image Image) *Pod {
	n.t.Helper()
	if n.lab == nil {
		n.lab = netlab.New(n.t)
		n.node = n.lab.Host("node")
	}
	if !strings.Contains(workload, "/") {
		workload = "statefulset/" + workload
	}
	p := &Pod{Name: fmt.Sprint(filepath.Base(workload), "-", ordinal), Image: image, t: n.t, ns: n, workload: workload}
	p.dir, p.host = janitor.Dir(n.t, "askback-pod-"), n.lab.Host(p.Name)
	p.IP = p.host.IP
	p.read()
	p.publish()
	n.t.Cleanup(func() {
		if p.process != nil {
			p.Kill()
		}
		if n.t.Failed() {
			n.t.Logf("pod %s:\n%s", p.Name, tail(p.dir+"/log"))
		}
	})
	return p
}

func (p *Pod) read() {
	var object struct{ Spec statefulSet }
	p.ns.Get(p.workload, &object)
	p.set = object.Spec
}

// Claim returns the directory of a persistent volume, by its name in the template. Removing it loses the volume.
func (p *Pod) Claim(name string) string { return filepath.Join(p.dir, "claims", name) }

// Forget removes the emptyDirs of a pod that has ended, as its deletion does.
func (p *Pod) Forget() { must.Do(p.t, os.RemoveAll(filepath.Join(p.dir, "volumes"))) }

// Start starts the pod from the template as it is now, on the volumes that it had. If an init
// container fails, the pod has ended with its exit code.
func (p *Pod) Start() {
	p.t.Helper()
	p.read()
	volumes, spec := p.volumes(), p.set.Template.Spec
	for _, c := range spec.InitContainers {
		if p.start(c, volumes); p.Wait() != 0 {
			return
		}
	}
	p.start(spec.Containers[0], volumes)
}

// enter mounts a root for a container. Its arguments are the root, its mode and the host name; then
// source, target and mode of each mount; then "--" and the command.
const enter = `set -e
root=$1 mode=$2; echo "$3" >/proc/sys/kernel/hostname; shift 3
mount --bind "$root" "$root"
mkdir -p "$root/proc" "$root/tmp"; mount -t proc proc "$root/proc"
while [ "$1" != -- ]; do
	if [ -d "$1" ]; then mkdir -p "$root$2"; elif [ ! -e "$root$2" ]; then mkdir -p "$(dirname "$root$2")"; : >"$root$2"; fi
	mount --bind -o "$3" "$1" "$root$2"; shift 3
done
mount -o "remount,bind,$mode" "$root"; shift
exec "$@"`

func (p *Pod) start(c container, volumes map[string]volume) {
	env, pod, own := p.environment(c), p.set.Template.Spec.SecurityContext, c.SecurityContext
	mode := map[bool]string{true: "ro", false: "rw"}
	root := must.Get(os.MkdirTemp(p.dir, "root"))
	must.Do(p.t, os.Chmod(root, 0o755))
	limit := "max"
	if text, ok := c.Resources["limits"]["memory"]; ok {
		limit = fmt.Sprint(int64(quantity(text)))
	}
	p.write(root+"/sys/fs/cgroup/memory.max", []byte(limit+"\n"))

	args := []string{"--net=" + p.host.Namespace(), "unshare", "--mount", "sh", "-c", enter, "sh",
		root, mode[own.ReadOnlyRootFilesystem], p.Name, p.ns.hosts(), "/etc/hosts", "ro"}
	for _, path := range strings.Fields("/bin /lib /lib64 /usr/bin /usr/lib /usr/lib64 /dev/null /dev/urandom") {
		if _, err := os.Stat(path); err == nil {
			args = append(args, path, path, "ro")
		}
	}
	for name, text := range map[string]string{ // by these a program finds memory.max
		"cgroup":    "0::/\n",
		"mountinfo": "1 0 0:1 / /sys/fs/cgroup ro - cgroup2 cgroup2 ro\n",
	} {
		p.write(root+"/sys/"+name, []byte(text))
		args = append(args, root+"/sys/"+name, "/proc/1/"+name, "ro")
	}
	for path, file := range p.Image.Files {
		args = append(args, file, path, "ro")
	}
	for _, m := range c.VolumeMounts {
		v, _ := entry(p, volumes, m.Name, false)
		from := filepath.Join(v.dir, m.SubPath, env.expand(m.SubPathExpr))
		if _, err := os.Stat(from); err != nil { // a kubelet makes a directory of a subPath that is missing
			p.writable(from, 0o755)
		}
		args = append(args, from, m.MountPath, mode[v.readOnly || m.ReadOnly])
	}
	group := cmp.Or(own.RunAsGroup, pod.RunAsGroup)
	capabilities := strings.ToLower(strings.Join(append([]string{"-all"}, own.Capabilities.Add...), ",+"))
	p.become = []string{"setpriv", fmt.Sprint("--reuid=", cmp.Or(own.RunAsUser, pod.RunAsUser)), fmt.Sprint("--regid=", group),
		fmt.Sprint("--groups=", cmp.Or(pod.FSGroup, group)), "--bounding-set=" + capabilities, "--inh-caps=-all", "--no-new-privs", "--"}
	args = append(append(args, "--", "unshare", "--root="+root, "--wd="+cmp.Or(c.WorkingDir, "/")), p.become...)
	if len(c.Command) == 0 {
		args = append(args, p.Image.Entrypoint...)
	}
	for _, arg := range slices.Concat(c.Command, c.Args) {
		args = append(args, env.expand(arg))
	}

	log := must.Get(os.OpenFile(p.dir+"/log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	defer func() { _ = log.Close() }()
	p.cmd = exec.Command("nsenter", args...)
	for name, value := range env {
		p.cmd.Env = append(p.cmd.Env, name+"="+value)
	}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWCGROUP}
	p.process = must.Get(proc.Start(p.cmd, "")) // the lab's janitor knows it by its network
}

// Exec runs a command in the container as kubectl exec does, once the container's program runs. It
// returns the standard output. An error has the standard error.
func (p *Pod) Exec(argv ...string) (string, error) {
	enter := []string{fmt.Sprint("--target=", p.process.PID()), "--mount", "--net", "--pid", "--uts", "--cgroup", "--root", "--wd"}
	cmd := exec.Command("nsenter", slices.Concat(enter, p.become, argv)...)
	cmd.Env = p.cmd.Env
	return output(cmd, p.Name+": "+strings.Join(argv, " "))
}

// Log returns all that the pod's containers have printed, in all starts.
func (p *Pod) Log() string { return string(must.Get(os.ReadFile(p.dir + "/log"))) }

// Signal sends a signal to the container's first process.
func (p *Pod) Signal(sig os.Signal) { p.process.Signal(sig) }

// Kill ends all processes of the container at once.
func (p *Pod) Kill() { p.process.Kill() }

// Stop sends SIGTERM and returns the exit code. The test fails if the grace period is too short.
func (p *Pod) Stop() int {
	p.t.Helper()
	p.Signal(syscall.SIGTERM)
	return p.wait(time.Duration(p.set.Template.Spec.TerminationGracePeriodSeconds) * time.Second)
}

// Wait returns the exit code when the container has ended, or -1 after a kill.
func (p *Pod) Wait() int {
	p.t.Helper()
	return p.wait(patience)
}

const patience = 3 * time.Minute

func (p *Pod) wait(most time.Duration) int {
	p.t.Helper()
	select {
	case <-p.process.Ended():
	case <-time.After(most):
		p.t.Fatalf("pod %s has not ended after %v", p.Name, most)
	}
	return p.cmd.ProcessState.ExitCode()
}
