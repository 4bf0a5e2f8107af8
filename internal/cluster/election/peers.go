package election

import (
	"reflect"

	"github.com/nats-io/nats-server/v2/server"
)

// peers reports when a connection to another server ends. NATS has no hook for that. But each server
// subscribes to requests for its own id, and the others drop that subscription with the connection.
type peers struct {
	subscriptions *server.Sublist // of the system account; nil: they cannot be watched
	subjects      map[string]bool
	changed       chan bool // one is enough
}

func newPeers(s *server.Server) *peers {
	p := &peers{changed: make(chan bool, 1)}
	if system := s.SystemAccount(); system != nil {
		if f := reflect.ValueOf(system).Elem().FieldByName("sl"); f.IsValid() && f.Type() == reflect.TypeFor[*server.Sublist]() {
			p.subscriptions = (*server.Sublist)(f.UnsafePointer())
		}
	}
	return p
}

// watch watches the servers that are connected now, and returns for how many that works.
func (p *peers) watch(s *server.Server) (watched int) {
	routes, err := s.Routez(nil)
	if err != nil || p.subscriptions == nil {
		return 0
	}
	was := p.subjects
	p.subjects = map[string]bool{}
	for _, r := range routes.Routes {
		subject := "$SYS.REQ.SERVER." + r.RemoteID + ".VARZ"
		if p.subjects[subject] || !p.subscriptions.HasInterest(subject) {
			continue
		}
		if was[subject] || p.subscriptions.RegisterNotification(subject, p.changed) == nil {
			p.subjects[subject] = true
			delete(was, subject)
		}
	}
	for subject := range was {
		p.subscriptions.ClearNotification(subject, p.changed)
	}
	return len(p.subjects)
}
