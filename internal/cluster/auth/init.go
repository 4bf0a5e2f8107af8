package auth

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/secret"
)

// ErrExists: there is something where files are to be made. No file was overwritten: keys that are lost cannot be made
// again. Choose another directory.
var ErrExists = errors.New("exists already")

// A File is one that was made.
type File struct {
	Path string `json:"path"` // in the directory
	What string `json:"what"` // its purpose, in words
	// Offline marks a file that must be kept where no server can read it.
	Offline bool `json:"offline"`
}

// A Summary lists the files that were made. Its String is a page to read, and its JSON is
// what "askback auth init --json" prints.
type Summary struct {
	Dir     string `json:"dir"`
	Servers string `json:"servers"` // URLs, separated by commas
	Files   []File `json:"files"`
}

// Names of files.
const (
	offline      = "offline"
	operatorFile = "offline/operator.nk"
	accountFile  = "offline/account.nk"
	usersFile    = "offline/users.nk"
	nimbusFile   = "nimbus.creds"
	caKeyFile    = "offline/ca.key"
	caFile       = "ca.pem"
	trustFile    = "trust"
	issuerOfFile = "issuer.json"
	secretsFile  = "secrets.seed"
)

// SealFile is the name of the file with the public key that secrets are sealed with.
const SealFile = "secrets.pub"

// Init makes all that a secured cluster needs, in a directory that is not there yet or is empty: keys, an operator, an
// account, users, certificates, and a configuration for each NATS server.
func Init(dir string, o Options) (*Summary, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("credentials: %w", err)
	}
	if err := o.normalize(dir); err != nil {
		return nil, err
	}
	s := &draft{Summary: Summary{Dir: dir, Servers: urls(o.Servers)}}
	if err := s.fill(&o); err != nil {
		return nil, err
	}
	s.add(false, "README.txt", "this page", "")
	s.contents[len(s.contents)-1] = []byte(s.String())
	if err := s.write(); err != nil {
		return nil, err
	}
	for i, f := range s.Files {
		if !f.Offline && strings.HasSuffix(f.Path, ".creds") {
			if err := noteIssued(s.Dir, f.Path, s.contents[i]); err != nil {
				return nil, err
			}
		}
	}
	return &s.Summary, nil
}

// A draft holds the files to be written. The contents, secrets among them, are in no Summary.
type draft struct {
	Summary
	contents [][]byte // of Files
}

func (s *draft) add(offline bool, path, what, content string) {
	s.Files = append(s.Files, File{Path: path, What: what, Offline: offline})
	s.contents = append(s.contents, []byte(content))
}

// fill makes the files' contents.
func (s *draft) fill(o *Options) error {
	k := newKeys()
	t := k.issue(o.Prefix, natscluster.Subjects(o.Prefix), o.MaxConnections)
	var workers strings.Builder
	made := issuerFile{SyncInterval: syncAlways}
	for n := range cluster.Accounts {
		fmt.Fprintln(&workers, k.workers[n].seed())
		made.Accounts = append(made.Accounts, issuerAccount{Account: k.workers[n].public, Seed: k.signing[n].seed()})
	}
	s.add(true, operatorFile, "the operator's key, which signs the accounts that the servers accept", k.operator.seed())
	s.add(true, "offline/system.nk", "the system account's key", k.system.seed())
	s.add(true, accountFile, "the cluster's account's key: makes nimbus", k.account.seed())
	s.add(true, usersFile, "the users' account's key: makes supervisors and people", k.users.seed())
	s.add(true, issuedFile, "the credentials that were made, for their revocation", "")
	s.add(true, "offline/workers.nk", "the keys of the workers' accounts", workers.String())
	s.add(false, issuerOfFile, "for nimbus: the keys by which it makes workers", string(sure(json.Marshal(made)))+"\n")
	s.add(false, trustFile, "for nimbus and supervisors: whose users may submit (public)", k.users.public+"\n")
	seed, public, err := secret.NewKeys()
	if err != nil {
		return err
	}
	s.add(false, secretsFile, "for supervisors: the key that opens the secrets of topologies", seed+"\n")
	s.add(false, SealFile, "for people who submit: the key that secrets are sealed with (public)", public+"\n")
	s.fillUsers(o, k)
	if err := s.fillCertificates(o); err != nil {
		return err
	}
	for i := range o.Servers {
		s.add(false, serverName(i)+".conf", "for the NATS server "+serverName(i)+": its configuration", conf(o, i, k, t))
	}
	if o.release != (Release{}) {
		s.add(false, releaseFile, `for "askback auth secrets", which gives the pods their files: the Helm release (public)`, o.release.String()+"\n")
	}
	return nil
}

// NewSecretsKeys makes the keys of an open cluster's secrets in a directory, unless they are there, and returns the path of the
// seed.
func NewSecretsKeys(dir string) (seedFile string, err error) {
	seedFile = filepath.Join(dir, secretsFile)
	if _, err := os.Stat(seedFile); err == nil {
		return seedFile, nil
	}
	seed, public, err := secret.NewKeys()
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(filepath.Join(dir, SealFile), []byte(public+"\n"), 0o644); err != nil {
		return "", fmt.Errorf("credentials: %w", err)
	}
	return seedFile, writeNew(seedFile, []byte(seed+"\n"))
}

func (s *draft) fillUsers(o *Options, k keys) {
	p := natscluster.Subjects(o.Prefix)
	system := sure(user{name: "system"}.credentials(k.system.KeyPair, 0))
	s.add(true, "offline/system.creds", "to look after the NATS servers themselves", string(system))
	add := func(file, what string, u user) {
		s.add(false, file, what, string(sure(u.credentials(k.users.KeyPair, o.UserValidity))))
	}
	s.add(false, nimbusFile, "for nimbus", string(sure(nimbusUser(p).credentials(k.account.KeyPair, o.UserValidity))))
	add("view.creds", "for people who may only look", person(p, "view", cluster.View))
	add("operate.creds", "for people who submit and kill", person(p, "operate", cluster.Operate))
	add("admin.creds", "for people who administer the cluster", person(p, "admin", cluster.Admin))
	for _, name := range o.Supervisors {
		add(supervisorFile(name), "for the supervisor "+name, supervisorUser(p, name))
	}
}

func (s *draft) fillCertificates(o *Options) error {
	authority := newCA(o.Prefix, caValidity)
	s.add(true, caKeyFile, "the key by which servers' certificates are made; needed for renewal", string(formatKey(authority.key)))
	s.add(false, caFile, "for all: the authority that servers' certificates are checked against (public)", string(formatCertificate(authority.cert.Raw)))
	for i, server := range o.Servers {
		name := serverName(i)
		cert, key, err := authority.issue(certificate(name, o.Validity, server.Hosts...), x509.ExtKeyUsageServerAuth)
		if err != nil {
			return err
		}
		s.add(false, name+".pem", "for the NATS server "+name+": its certificate", string(cert))
		s.add(false, name+".key", "for the NATS server "+name+": its certificate's key", string(key))
		if len(o.Servers) == 1 {
			continue
		}
		// Servers know each other in both directions.
		if cert, key, err = authority.issue(certificate(name, o.Validity, server.Hosts...), x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth); err != nil {
			return err
		}
		s.add(false, name+"-route.pem", "for the NATS server "+name+": its certificate towards the others", string(cert))
		s.add(false, name+"-route.key", "for the NATS server "+name+": the key of that", string(key))
	}
	return nil
}

// write writes all files, or none.
func (s *draft) write() error {
	if there, err := os.ReadDir(s.Dir); err == nil && len(there) > 0 {
		return fmt.Errorf("%w: %s is not empty, and keys are not overwritten; choose another directory", ErrExists, s.Dir)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("credentials: %w", err)
	}
	if err := os.MkdirAll(filepath.Join(s.Dir, offline), 0o700); err != nil {
		return fmt.Errorf("credentials: %w", err)
	}
	if err := os.Chmod(s.Dir, 0o700); err != nil {
		return fmt.Errorf("credentials: %w", err)
	}
	for i, f := range s.Files {
		if err := writeNew(filepath.Join(s.Dir, f.Path), s.contents[i]); err != nil {
			for _, made := range s.Files[:i] {
				_ = os.Remove(filepath.Join(s.Dir, made.Path))
			}
			return err
		}
	}
	return nil
}

// writeNew writes a file that only its owner can read, and that is not there yet.
func writeNew(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w: %s, and keys are not overwritten", ErrExists, path)
	} else if err != nil {
		return fmt.Errorf("credentials: %w", err)
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		_ = os.Remove(path)
		return fmt.Errorf("credentials: %w", err)
	}
	return nil
}

// String lists the files that were made, where each goes, and the next steps. It holds no secret.
func (s *Summary) String() string {
	b := &strings.Builder{}
	list := func(title string, offline bool) {
		fmt.Fprintf(b, "%s\n\n", title)
		for _, f := range s.Files {
			if f.Offline == offline {
				fmt.Fprintf(b, "  %-28s %s\n", f.Path, f.What)
			}
		}
		fmt.Fprintln(b)
	}
	fmt.Fprintf(b, "Keys, credentials, certificates and server configurations of an Askback cluster, in %s\n\n", s.Dir)
	list("Take these away, to where no server can read them. Whoever has them can do everything; without them no supervisor\n"+
		"or user can be added and no certificate renewed.", true)
	list("Give each of these to the one named, and to no other. All but those called public are secrets.", false)
	fmt.Fprintf(b, "Clients connect with --server %s --ca ca.pem --creds FILE\n", s.Servers)
	return b.String()
}
