package auth

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// A Release is an installation of the Helm chart deploy/helm/askback-cluster. This file and the
// chart must agree on the names of pods, Secrets and directories.
type Release struct{ Namespace, Name string }

// releaseFile has the Release that the keys of a directory are for.
const releaseFile = "kubernetes"

// A release's name has at most 41 characters: NAME-supervisor is a StatefulSet, whose name has at most 52.
var releaseText = regexp.MustCompile(`^([a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?)/([a-z](?:[-a-z0-9]{0,39}[a-z0-9])?)$`)

// ParseRelease reads "namespace/release".
func ParseRelease(text string) (Release, error) {
	parts := releaseText.FindStringSubmatch(text)
	if parts == nil {
		return Release{}, fmt.Errorf("%w: %.120q: want NAMESPACE/RELEASE, such as streams/askback, of lowercase letters, digits and '-'; "+
			"the release begins with a letter, and has at most 41 characters", ErrOptions, text)
	}
	return Release{parts[1], parts[2]}, nil
}

func (r Release) String() string { return r.Namespace + "/" + r.Name }

func (r Release) pod(role string, n int) string { return fmt.Sprintf("%s-%s-%d", r.Name, role, n) }

// maxSupervisorPods keeps the supervisors' Secret below the 1 MiB that Kubernetes allows.
const maxSupervisorPods = 200

// Fit sets the servers, supervisors and directories of o to those of a release with so many pods.
func (r Release) Fit(o *Options, servers, supervisors int) error {
	if servers != 1 && servers != 3 && servers != 5 {
		return fmt.Errorf("%w: %d pods of servers: want 1, 3 or 5", ErrOptions, servers)
	}
	if supervisors < 1 || supervisors > maxSupervisorPods {
		return fmt.Errorf("%w: %d pods of supervisors: want 1 to %d", ErrOptions, supervisors, maxSupervisorPods)
	}
	o.release, o.Installed, o.StoreDir, o.Servers, o.Supervisors = r, "/etc/askback", "/var/lib/askback", nil, nil
	service := r.Name + "-server." + r.Namespace + ".svc" // a pod's resolver adds the cluster's domain
	for n := range servers {
		// The last two names are for kubectl port-forward.
		o.Servers = append(o.Servers, Server{Hosts: []string{r.pod("server", n) + "." + service, service, "localhost", "127.0.0.1"}})
	}
	for n := range supervisors {
		o.Supervisors = append(o.Supervisors, r.pod("supervisor", n))
	}
	return nil
}

// Secrets returns the manifest of the Kubernetes Secrets of a release, from the directory that Init
// made for it: one for each role, with the files of that role. People's credentials and the offline
// keys are in none.
//
// Their type names the first authority. Kubernetes never changes a Secret's type, so it refuses to replace
// the keys of a cluster with those of another Init.
func Secrets(dir string) ([]byte, error) {
	text, err := os.ReadFile(filepath.Join(dir, releaseFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf(`%w: %s has no keys for Kubernetes: "askback auth init DIR --kubernetes NAMESPACE/RELEASE" makes them`, ErrOptions, dir)
	} else if err != nil {
		return nil, fmt.Errorf("credentials: %w", err)
	}
	r, err := ParseRelease(strings.TrimSpace(string(text)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, releaseFile), err)
	}
	roles, err := r.files(dir)
	if err != nil {
		return nil, err
	}
	first, err := os.ReadFile(filepath.Join(dir, cmp.Or(roles["server"][firstCAFile], caFile)))
	if err != nil {
		return nil, fmt.Errorf("the Secret %s-server: %w", r.Name, err)
	}
	var secrets []any
	for _, role := range []string{"server", "nimbus", "supervisor"} {
		data := map[string][]byte{}
		for key, file := range roles[role] {
			if data[key], err = os.ReadFile(filepath.Join(dir, file)); err != nil {
				return nil, fmt.Errorf("the Secret %s-%s: %w", r.Name, role, err)
			}
		}
		secrets = append(secrets, map[string]any{
			"apiVersion": "v1", "kind": "Secret", "data": data,
			"type":     fmt.Sprintf("askback/keys-of-cluster-%.4x", sha256.Sum256(first)),
			"metadata": map[string]string{"namespace": r.Namespace, "name": r.Name + "-" + role},
		})
	}
	return json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": secrets})
}

// files returns the names of each role's files, by their keys in its Secret. The file of one pod
// has that pod's name as its key.
func (r Release) files(dir string) (map[string]map[string]string, error) {
	roles := map[string]map[string]string{"server": {}, "nimbus": {}, "supervisor": {}}
	add := func(role string, files ...string) {
		for _, file := range files {
			roles[role][file] = file
		}
	}
	add("server", caFile)
	if _, err := os.Stat(filepath.Join(dir, firstCAFile)); err == nil {
		add("server", firstCAFile)
	}
	add("nimbus", caFile, trustFile, "nimbus.creds", issuerOfFile)
	add("supervisor", caFile, trustFile, secretsFile)

	// A configuration names all servers, so a file that is missing is an error and no smaller cluster.
	first, err := os.ReadFile(filepath.Join(dir, serverName(0)+".conf"))
	if err != nil {
		return nil, fmt.Errorf("the Secret %s-server: %w", r.Name, err)
	}
	routes := strings.Count(string(first), `"nats-route://`+r.Name+"-server-")
	for n := range max(routes, 1) {
		name := serverName(n)
		roles["server"][r.pod("server", n)+".conf"] = name + ".conf"
		if add("server", name+".pem", name+".key"); routes > 0 {
			add("server", name+"-route.pem", name+"-route.key")
		}
	}

	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("credentials: %w", err)
	}
	for _, e := range entries { // not those of supervisors outside the release
		if key, ok := strings.CutPrefix(e.Name(), "supervisor-"); ok && strings.HasPrefix(key, r.Name+"-supervisor-") && strings.HasSuffix(key, ".creds") {
			roles["supervisor"][key] = e.Name()
		}
	}
	return roles, nil
}
