package journal

// DisplayName names what the source reads, for the web UI.
func (s *WebhookSource[T]) DisplayName() string { return "webhook " + s.set.server.Addr }

// LagUnit returns "messages"; see stream.Source.
func (*WebhookSource[T]) LagUnit() string { return "messages" }
