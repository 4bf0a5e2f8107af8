package supervisor

import (
	"github.com/askback/askback/internal/base/filelock"
)

// EndAbandoned kills the workers that a supervisor has left behind in its directory when it was killed, with all that they have forked. It
// returns how many there were, and found whether any had been started there. While a supervisor runs in the directory, none is found.
func EndAbandoned(path, name string) (ended int, found bool) {
	d := dir(path)
	all := d.slots(name)
	if len(all) == 0 {
		return 0, false
	}
	lock, err := d.lock(filelock.Try)
	if err != nil {
		return 0, false
	}
	defer func() { _ = lock.Close() }()
	boot := bootID()
	end := func(pid int, born uint64) bool {
		p, err := find(pid, born)
		if err != nil || p == nil {
			return false
		}
		p.kill()
		p.wait()
		p.close()
		return true
	}
	for _, slot := range all {
		for _, file := range []string{processFile, spareFile} {
			var saved savedProcess
			if !d.get(slot, file, &saved) || saved.Boot != boot {
				continue
			}
			if end(saved.PID, saved.Born) && file == processFile {
				ended++
			}
			end(saved.Relay, saved.RelayBorn)
		}
	}
	return ended, true
}
