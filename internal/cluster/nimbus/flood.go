package nimbus

import "sync"

// lanes let one request of each worker wait for the loop at a time: a flood of one worker's requests takes no room from others.
type lanes struct{ busy sync.Map }

// enter reports whether a lane was free; it is busy then, until leave. The lane "" is always free.
func (l *lanes) enter(lane string) bool {
	_, taken := l.busy.LoadOrStore(lane, true)
	return !taken || lane == ""
}

func (l *lanes) leave(lane string) { l.busy.Delete(lane) }

// maxDenied bounds how many senders of denied requests are counted.
const maxDenied = 10_000

// denials counts the denied requests of each sender.
type denials struct {
	mu    sync.Mutex
	count map[string]uint64
}

// add counts one more, and returns how many there have been.
func (d *denials) add(who string) uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.count == nil || len(d.count) >= maxDenied {
		d.count = map[string]uint64{}
	}
	d.count[who]++
	return d.count[who]
}
