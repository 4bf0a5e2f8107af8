package core_test

import (
	"time"

	"github.com/askback/askback/internal/cluster"
)

// NATS servers freeze, and their clients are silent with them. Only hosts that are lost lose their tasks.
func frozen(w *world) {
	w.detection, w.keepalive = cluster.Detection, cluster.KeepaliveEvery
	w.lead()
	for _, name := range []string{"a", "b", "c"} {
		w.add(cluster.Host{Name: name, Slots: 2})
	}
	w.servers = map[string]bool{"1": true, "2": true, "3": true}
	w.pass(time.Second)
	w.submit("words", 2)
	// silence has a server and some hosts be silent for a while.
	silence := func(what, server string, d time.Duration, hosts ...string) {
		w.pass(2 * time.Second)
		w.story.line("%s", what)
		delete(w.servers, server)
		for _, name := range hosts {
			w.silent[name] = true
		}
		w.pass(d)
		clear(w.silent)
	}
	silence("a server stands still for 2 s, with all hosts", "1", 2*time.Second, "a", "b", "c")
	w.servers["1"] = true
	silence("it freezes, and a host needs 5 s to find another", "1", 5*time.Second, "a")
	silence("while it stays frozen, a lost host is given up as soon as ever", "1", time.Second, "c")
	w.servers["1"] = true
	silence("a machine with a server and a host loses its power", "2", 8*time.Second, "b")
	w.servers["2"] = true
	w.pass(2 * time.Second)
	w.story.line("a machine with a server and a host is shut down")
	delete(w.servers, "3")
	w.core.ServerClosed("3")
	w.silent["b"] = true
	w.pass(time.Second)
}
