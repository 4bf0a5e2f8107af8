package cluster

// A LogUse is the room that the log of a topology takes in the servers' store, in bytes. Its zero value is unknown.
type LogUse struct {
	Bytes int64 `json:"bytes"`
	Limit int64 `json:"limit,omitempty"` // of this log; 0: none
	// Single is set if the log has one replica, and a new one would get more. It gets no more while it is in use: a task that has
	// opened it with one takes any server's answer for the leader's.
	Single bool `json:"single,omitempty"`
}

// SingleLog is the warning of a log that is Single.
const SingleLog = "the task log has one replica, so the job's state depends on one NATS server: askback upgrade with the same program moves it to a replicated log"

// snapshotRecord is how much a record of a snapshot may take in a log; the default of checkpoint.Options.MaxRecord, and its envelope.
const snapshotRecord = 257 << 10

// Full reports whether less room is left in the log than a tenth, or than one record of a snapshot may need: the log refuses the next
// snapshot, or may do so.
func (u LogUse) Full() bool { return u.Limit > 0 && u.Bytes >= u.Limit-max(u.Limit/10, snapshotRecord) }

// A StoreStatus is the state of the servers' store, as the leading nimbus saw it last.
type StoreStatus struct {
	Full   string   `json:"full,omitempty"`   // why nothing can be written, with the streams that take most room; "": it can be
	Behind []string `json:"behind,omitempty"` // servers whose copies are incomplete, and why
	// Servers are those that hold a copy of a stream, by name.
	Servers []Server `json:"servers,omitempty"`
}

// A Server is a NATS server, as the streams of the account show it.
type Server struct {
	Name    string `json:"name"`
	State   string `json:"state"`   // up, behind, down
	Streams int    `json:"streams"` // of which it holds a copy
	Leads   int    `json:"leads"`   // of these
	Bytes   int64  `json:"bytes"`   // of these, when its copies are complete
}
