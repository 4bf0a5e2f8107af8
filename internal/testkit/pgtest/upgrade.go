package pgtest

// Upgrade shuts the server down, and replaces it by one that pg_upgrade makes of it. The new one has the same
// connection string and the same version, which pg_upgrade treats as it does a later one.
func (s *Server) Upgrade() {
	s.t.Helper()
	s.Shutdown()
	old := s.data() + "-old"
	s.run(nil, "mv", s.data(), old)
	s.runInitdb() // for an identifier of its own
	const logical = "-c wal_level=logical -c fsync=off"
	s.run(nil, s.Program("pg_upgrade"), "--old-bindir", s.bin, "--old-datadir", old, "--new-datadir", s.data(),
		"--username", "askback", "--link", "--no-sync", "--old-options", logical, "--new-options", logical)
	s.Again()
}
