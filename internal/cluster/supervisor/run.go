package supervisor

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/supervisor/core"
)

// A savedProcess is the saved description of a process, by which the supervisor's next run finds it.
type savedProcess struct {
	PID      int       `json:"pid"`
	Born     uint64    `json:"born"` // in ticks of the system's clock
	Boot     string    `json:"boot"` // run of the system
	SHA256   string    `json:"sha256"`
	Args     []string  `json:"args,omitempty"`
	Secrets  string    `json:"secrets,omitempty"` // cluster.Kept.ID
	Started  time.Time `json:"started"`
	Restarts int       `json:"restarts"`
	Need     need      `json:"need"`
	Limits   string    `json:"limits"`
	Other    bool      `json:"other,omitempty"` // it is in the slot's other cgroup: see group

	Relay     int    `json:"relay"`      // process id of its relay
	RelayBorn uint64 `json:"relay_born"` // in ticks of the system's clock
}

// A program is an executable to start, with its arguments, environment and owner.
type program struct {
	path   string
	args   []string
	env    []string
	dir    string
	output *os.File // the pipe of its output
	launch *os.File // its input on cluster.LaunchFD
	owner  *owner   // nil: the supervisor's own user
}

// A relay is the process that copies a worker's output to files.
type relay struct {
	*process
	pipe  string        // that it reads
	ended chan struct{} // closed when it has
}

// over reports whether it has ended.
func (r *relay) over() bool { return routine.Ready(r.ended) }

// Start starts a process. Its program has just been checked.
func (m slotEnv) Start(w *core.Desired, a *cluster.Assignment) (core.Run, error) {
	path := m.path
	m.path, m.spareless = "", false // it is checked again for the next
	r := &run{}
	r.saved = savedProcess{Boot: m.boot, SHA256: w.Record.Artefact.SHA256, Args: w.Record.Args, Secrets: w.Record.Secrets().ID, Started: time.Now().Round(0), Restarts: m.core.Restarts(), Need: m.need(w), Other: m.other}
	if err := m.exec(r, w, a, path); permanent(err) {
		return core.Run{}, core.PermanentError{Err: err}
	} else if err != nil {
		return core.Run{}, err
	}
	m.run, r.oomKills = r, m.limits.groups.oomKills(r.saved.group(m.slot))
	m.await(r)
	m.log.Info("started", zap.Int("pid", r.pid), zap.String("limits", r.saved.Limits))
	return core.Run{PID: r.pid, Started: r.saved.Started}, nil
}

// await reports when a process has ended, and its last words are in the files of the output. No words of a process that was
// killed are needed.
func (m *workerManager) await(r *run) {
	m.helpers.Go(func() {
		e, ended := r.wait()
		if !ended {
			return
		}
		r.close()
		m.limits.groups.kill(r.saved.group(m.slot)) // whoever has its pipe open
		if e.signal == 0 {
			m.relay.Load().settle()
		}
		m.exits <- e
	})
}

// follow takes a relay into the manager's care: its end is noticed.
func (m *workerManager) follow(p *process) {
	r := &relay{process: p, pipe: m.dir.pipe(m.slot), ended: make(chan struct{})}
	m.relay.Store(r)
	m.helpers.Go(func() {
		r.end()
		close(r.ended)
	})
}

// keepRelay starts another relay if the one of a running process has ended: something has killed it. What the process has
// written meanwhile waits in the pipe.
func (m *workerManager) keepRelay() {
	r := m.relay.Load()
	if r != nil && !r.over() || m.run.over() {
		return
	}
	if r != nil {
		r.close()
	}
	m.log.Warn("the output has no relay: one is started")
	m.startRelay(&m.run.saved)
}

// startRelay starts a relay, and writes it down. If that fails, keepRelay tries again.
func (m *workerManager) startRelay(r *savedProcess) {
	p, err := startRelay(m.dir.pipe(m.slot), m.out)
	if err != nil {
		m.log.Warn("the output cannot be relayed", zap.Error(err))
		return
	}
	r.Relay, r.RelayBorn = p.pid, p.born
	m.follow(p)
	if err := m.dir.put(m.slot, processFile, r); err != nil {
		m.log.Warn("the process cannot be written down", zap.Error(err))
	}
}

// dropRelay waits for the end of the relay of a process that has ended.
func (m *workerManager) dropRelay() {
	if r := m.relay.Swap(nil); r != nil {
		r.settle()
		r.close()
	}
}

// exec starts the process of a run. It is written down, and limited, before its program's first instruction: so an
// unlimited process, or one unknown to the next run of the supervisor, never runs.
func (m *workerManager) exec(r *run, w *core.Desired, a *cluster.Assignment, path string) error {
	launch, err := m.launch(w, a)
	if err != nil {
		return err
	}
	if m.spare.fits(w, r.saved.Need) {
		err := m.useSpare(r, launch)
		if err != nil {
			m.dropSpare()
		}
		return err
	}
	m.dropSpare()
	if path == "" {
		return errNoSpare
	}
	m.dropRelay()
	r.began = m.out.mark()
	in, err := sealed(launch)
	if err == nil {
		r.process, err = m.startProcess(&r.saved, r.saved.Need, path, in, m.dir.pipe(m.slot), processFile)
		_ = in.Close()
	}
	if err != nil {
		r.began.close()
		return err
	}
	m.startRelay(&r.saved) // beside the worker's own start, which needs no reader yet
	return nil
}

// startProcess starts a process within limits, with a launch to read and a pipe to write to, and writes it down in a file of the
// slot. It may be called from any goroutine.
func (m *workerManager) startProcess(saved *savedProcess, limit need, path string, launch *os.File, pipe, file string) (*process, error) {
	work, err := m.makeDirs()
	if err != nil {
		return nil, fmt.Errorf("make the worker's directory: %w", err)
	}
	group := saved.group(m.slot)
	m.limits.groups.kill(group) // nothing of an earlier process may be left there
	out, err := m.makePipe(pipe)
	if err != nil {
		return nil, err
	}
	defer func() { _ = out.Close() }()
	p, err := start(&program{
		path: path, args: saved.Args, env: append(environment(work), m.limits.env(saved.Need)...),
		dir: work, output: out, launch: launch, owner: m.owner,
	}, func(p *process) (err error) {
		saved.PID, saved.Born = p.pid, p.born
		if err = m.limits.harden(p.pid); err != nil {
			return err
		}
		if saved.Limits, err = m.limits.apply(group, p.pid, limit); err != nil {
			return err
		}
		return m.dir.put(m.slot, file, saved)
	})
	if err != nil {
		m.dir.drop(m.slot, file)
		return p, err
	}
	p.keep(pipe)
	return p, nil
}

// launch is the first input of the process. No other place has the login, nor the opened secrets.
func (m *workerManager) launch(w *core.Desired, o *cluster.Assignment) ([]byte, error) {
	r := w.Record
	if m.cfg.Trust.IsRevoked(r.Artefact.Signer) { // since a spare process was checked
		return nil, artefact.Revoked(r.Artefact, r.Instance.Name())
	}
	l := &cluster.Launch{
		Slot: m.slot, Prefix: string(m.subjects), Servers: m.servers, Spec: r.Spec, Assignment: *o,
		Job: r.Job, History: r.History, Parallel: r.Parallel, Rescaled: r.Rescaled, From: r.From,
		Durability: r.Durability, Runtime: cluster.Runtime, Detection: m.Detection(), StopWait: m.cfg.StopWait,
	}
	l.CA, l.CAFile = m.shareAuthority()
	l.LocalKey = string(m.localKey())
	if m.login != nil {
		l.Login = m.login.user()
	}
	l.Assignment.Memory = m.need(w).Memory
	var err error
	if l.StateDir, err = m.stateDir(); err != nil {
		return nil, fmt.Errorf("make the worker's directory: %w", err)
	}
	if l.Secrets, err = m.openSecrets(r); err != nil {
		return nil, err
	}
	text, err := json.Marshal(l)
	if err != nil {
		return nil, fmt.Errorf("write the launch: %w", err)
	}
	return text, nil
}

// makeDirs makes the directories that are the worker's own, and returns where it is to work.
func (m *workerManager) makeDirs() (work string, err error) {
	above := m.dir.of("workers", m.slot)
	if err := os.MkdirAll(above, 0o711); err != nil {
		return "", err
	}
	work = filepath.Join(above, "work")
	return work, m.owner.own(work, filepath.Join(above, "tmp"))
}

// stateDir returns the slot's directory for state on disk, which it makes if there is none. All workers
// are one user, so its name is what keeps other topologies out: they cannot list the directory above it.
func (m *workerManager) stateDir() (string, error) {
	const prefix = "state-"
	above := m.dir.of("workers", m.slot)
	if err := os.MkdirAll(above, 0o711); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(above)
	if err != nil {
		return "", err
	}
	name := prefix + rand.Text()
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			name = e.Name()
		}
	}
	path := filepath.Join(above, name)
	return path, m.owner.own(path)
}

// environment is all that a worker inherits: the path of programs, language and time zone, and nothing else of the
// supervisor's.
func environment(work string) []string {
	env := []string{
		"PATH=" + cmp.Or(os.Getenv("PATH"), "/usr/local/bin:/usr/bin:/bin"),
		"HOME=" + work,
		"TMPDIR=" + filepath.Join(filepath.Dir(work), "tmp"),
		cluster.RoleVariable + "=worker",
	}
	for _, name := range []string{"LANG", "TZ"} {
		if value := os.Getenv(name); value != "" {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// adopt takes over the process that an earlier run of the supervisor has left in the slot, if it lives.
func (m *workerManager) adopt(now time.Time) error {
	if err := m.dropOldSpare(); err != nil {
		return err
	}
	var state savedProcess
	if known := m.dir.get(m.slot, processFile, &state) && state.PID >= 2; !known || state.Boot != m.boot {
		m.dir.drop(m.slot, processFile)
		if known { // it has ended with the machine
			m.core.AdoptEnded(now, m.out.lived(state.Started), state.PID, state.Restarts)
		}
		return nil
	}
	p, err := find(state.PID, state.Born)
	if err != nil {
		return err
	}
	if p == nil {
		m.limits.groups.kill(state.group(m.slot))
		m.dir.drop(m.slot, processFile)
		m.core.AdoptEnded(now, m.out.lived(state.Started), state.PID, state.Restarts)
		return nil
	}
	if m.limits.byCgroup() { // the last supervisor may have had its cgroups elsewhere
		if words, err := m.limits.apply(state.group(m.slot), p.pid, state.Need); err != nil {
			m.log.Warn("the adopted worker cannot be limited", zap.Error(err))
		} else {
			state.Limits = words
		}
	}
	m.other = state.Other
	m.run = &run{process: p, saved: state, began: m.out.mark(), oomKills: m.limits.groups.oomKills(state.group(m.slot))}
	m.core.Adopt(core.Run{PID: p.pid, SHA256: state.SHA256, Args: state.Args, Secrets: state.Secrets, Started: state.Started, Since: now}, state.Restarts)
	if relay, err := find(state.Relay, state.RelayBorn); err == nil && relay != nil {
		m.follow(relay)
	}
	m.await(m.run)
	m.log.Info("adopted", zap.Int("pid", p.pid))
	return nil
}

// Limit changes the limits of a process when its tasks have changed. Its Go runtime keeps the one that it began with.
func (m slotEnv) Limit(w *core.Desired) {
	r, n := m.run, m.need(w)
	if n == r.saved.Need {
		return
	}
	words, err := m.limits.apply(r.saved.group(m.slot), r.pid, n)
	if err != nil {
		m.log.Warn("the limits cannot be changed", zap.Error(err))
		return
	}
	r.saved.Need, r.saved.Limits = n, words
	if err := m.dir.put(m.slot, processFile, &r.saved); err != nil {
		m.log.Warn("the process cannot be written down", zap.Error(err))
	}
}
