package inventory

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
)

// Options of a Keeper.
type Options struct {
	// Accept is called if the store is damaged. Its error refuses the store, which then stays as it is.
	// Default: Findings.Err.
	Accept func(Findings) error
}

// Findings are what is wrong with a store.
type Findings struct {
	Damages []Damage
	// Logs has the Life of each task log, by the name of its stream, as it will be if the damage is accepted.
	Logs map[string]natslog.Life
	// Keep is the directory that will have the damaged files.
	Keep string
}

// A Damage is that of one stream.
type Damage struct {
	Stream string
	Kind   Kind
	What   string // names the file
}

// Err returns the refusal of a command that only reads the store.
func (f Findings) Err() error {
	remedy := "start the job's program on this directory: it goes on if it can do so exactly, or names the way out"
	return Refusal(f.Damages[0].What, remedy)
}

// Refusal returns the error for a damaged store. It is a checkpoint.ErrDamaged.
func Refusal(what, remedy string) error {
	return &failure.Error{Cause: failure.Damaged, Err: damaged(what), Remedy: remedy}
}

type damaged string

func (d damaged) Error() string { return "the store is damaged, and nothing has changed: " + string(d) }
func (d damaged) Unwrap() error { return checkpoint.ErrDamaged }

// A Keeper checks a store and keeps its inventory. It is an embed.Inventory, and safe for concurrent use.
type Keeper struct {
	opt Options

	mu      sync.Mutex
	dir     string
	record  record
	written []byte // the file's content
	window  []byte // see scanBlock
}

// New returns a keeper that has yet to open a store.
func New(opt Options) *Keeper {
	if opt.Accept == nil {
		opt.Accept = Findings.Err
	}
	return &Keeper{opt: opt}
}

// Open checks the store in a directory, and prepares it for the server. The caller holds its lock.
func (k *Keeper) Open(dir string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	streams, err := checkAll(dir)
	if err != nil {
		return fmt.Errorf("check the store %s: %w", dir, err)
	}
	found, err := findingsOf(dir, streams)
	if err == nil && len(found.Damages) > 0 {
		err = k.opt.Accept(found)
	}
	if err != nil {
		return err
	}
	for _, s := range streams {
		if err := s.repair(found.Keep); err != nil {
			return fmt.Errorf("repair the store %s: %w", dir, err)
		}
	}
	k.dir, k.record, k.written = dir, record{}, nil
	err = k.update()
	if err != nil && len(found.Damages) > 0 { // the old inventory would show the damage again
		return fmt.Errorf("repair the store %s: %w", dir, err)
	}
	return nil // a full disk is the server's to report
}

// checkAll checks each stream that has a folder, and each log that should have one.
func checkAll(dir string) ([]*stream, error) {
	inventory, err := readRecord(dir)
	if err != nil {
		return nil, err
	}
	names, err := streamNames(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(inventory.Streams)) {
		copied, _ := parseSettings(name, inventory.Streams[name].Settings)
		if copied.kind() == Log && !slices.Contains(names, name) { // a run deletes other streams
			names = append(names, name)
		}
	}
	var streams []*stream
	for _, name := range names {
		s, err := check(folderOf(dir, name), inventory)
		if err != nil {
			return nil, err
		}
		if s != nil {
			streams = append(streams, s)
			streams = append(streams, s.missingSavepoints(dir, names)...)
		}
	}
	return streams, nil
}

// findingsOf fails if a stream cannot even be named as a log or a journal, so that no repair is possible.
func findingsOf(dir string, streams []*stream) (Findings, error) {
	keep := filepath.Join(dir, damagedDir, time.Now().UTC().Format("20060102T150405.000Z"))
	found := Findings{Logs: map[string]natslog.Life{}, Keep: keep}
	for _, s := range streams {
		if s.kind == foreign {
			return found, Refusal(s.damage, "put that file back from a copy of the directory, "+
				"or start --from a savepoint in a new directory")
		}
		if s.kind == Savepoint && !slices.ContainsFunc(streams, s.belongsTo) {
			return found, Refusal(string(s.folder)+" is a savepoint of a job whose log is missing",
				"put the log back from a copy of the directory, or start --from a savepoint in a new directory")
		}
		if s.kind == Log {
			found.Logs[s.folder.name()] = s.markedLife()
		}
		if s.damage != "" {
			found.Damages = append(found.Damages, Damage{s.folder.name(), s.kind, s.damage})
		}
	}
	return found, nil
}

// Update syncs what the server has written, and lists it. After an error the inventory stays as it was.
func (k *Keeper) Update() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.update(); err != nil {
		return fmt.Errorf("update the inventory of the store %s: %w", k.dir, err)
	}
	return nil
}

func (k *Keeper) update() error {
	names, err := streamNames(k.dir)
	if err != nil {
		return err
	}
	next := record{Streams: map[string]*listed{}}
	for _, name := range names {
		l, err := k.list(folderOf(k.dir, name), k.record.Streams[name])
		if unlessMissing(err) != nil {
			return err
		}
		if l != nil {
			next.Streams[name] = l
		}
	}
	if err := k.write(next); err != nil {
		return err
	}
	k.record = next
	return nil
}

// write replaces the file, unless it has that content. A store without streams has none.
func (k *Keeper) write(r record) error {
	path := filepath.Join(k.dir, inventoryFile)
	text := r.encode()
	var err error
	switch {
	case slices.Equal(text, k.written):
	case len(r.Streams) == 0:
		err = unlessMissing(os.Remove(path))
	default:
		err = replaceFile(path, text)
	}
	if err == nil {
		k.written = text
	}
	return err
}
