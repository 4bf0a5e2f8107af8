package embed

// EndJetStream ends JetStream in a running server, as the server itself does when a permission is denied.
func EndJetStream(s *Server) error {
	n, _ := running(s)
	return n.ShutdownJetStream()
}
