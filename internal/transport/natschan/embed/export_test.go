package embed

import (
	"reflect"
	"sync/atomic"
)

// EndJetStream ends JetStream in a running server, as the server itself does when a permission is denied.
func EndJetStream(s *Server) error {
	n, _ := running(s)
	return n.ShutdownJetStream()
}

// GroupingServer is the version of the server whose syncs are grouped.
var GroupingServer = &groupingServer

// SyncsReplacedFiles reports whether the server's field for that is set for a stream.
func SyncsReplacedFiles(s *Server, stream string) bool {
	store := reflect.ValueOf(storeOf(s, stream)).Elem()
	return fieldOf[atomic.Bool](store.Type(), "syncOnFlush")(store).Load()
}
