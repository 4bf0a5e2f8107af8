package pgtest

import "slices"

// StandbySlot is the physical replication slot that Standby creates.
const StandbySlot = "standby"

// Standby runs a second server that replays the log of this one. It has the same settings, and further ones.
func (s *Server) Standby(settings ...string) *Server {
	s.t.Helper()
	return start(s.t, s.bin, func(to *Server) {
		to.settings = slices.Concat(s.settings, settings)
		to.run(nil, s.Program("pg_basebackup"), "-d", s.DSN(), "-D", to.data(), "--checkpoint=fast", "--no-sync",
			"--no-manifest", "--write-recovery-conf", "--create-slot", "--slot", StandbySlot)
	})
}

// Promote makes a standby a primary, and returns when it takes writes.
func (s *Server) Promote() {
	s.t.Helper()
	s.run(nil, s.Program("pg_ctl"), "promote", "--wait", "-D", s.data())
}
