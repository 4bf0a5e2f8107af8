package statebench

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// A profiler is a system that can profile the keyed task's process: its CPU during a phase, and its
// heap afterwards. The length is 0 if it is not known beforehand.
type profiler interface {
	profile(path string, length time.Duration, phase func() error) error
}

// phase runs a part of a measurement, with profiles if they are wanted.
func (t *trial) phase(name string, length time.Duration, do func() error) (err error) {
	if p, can := t.system.(profiler); can && t.Profiles != "" {
		err = p.profile(filepath.Join(t.Profiles, fmt.Sprintf("%s-%d-%s", t.name, t.m.Keys, name)), length, do)
	} else {
		err = do()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func saveProfile(path, kind string, data []byte) error {
	return os.WriteFile(path+"."+kind+".pprof", data, 0o644)
}
