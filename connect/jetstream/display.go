package jetstream

// DisplayName names what the source reads, for the web UI.
func (s *Source[R]) DisplayName() string { return "stream " + s.stream }

// LagUnit returns "messages"; see stream.Source.
func (*Source[R]) LagUnit() string { return "messages" }

// DisplayName names what the source reads, for the web UI.
func (s *formatted) DisplayName() string {
	if s.messages == nil {
		return ""
	}
	return s.messages.DisplayName()
}

// LagUnit returns "messages"; see stream.Source.
func (*formatted) LagUnit() string { return "messages" }

// DisplayName names what the sink writes, for the web UI.
func (s *typedSink[T]) DisplayName() string { return s.config.displayName() }

// DisplayName names what the sink writes, for the web UI.
func (s *formattedSink[T]) DisplayName() string { return s.config.displayName() }

func (c *SinkConfig) displayName() string {
	switch {
	case c.Stream != "":
		return "stream " + c.Stream
	case c.Subject != "":
		return "subject " + c.Subject
	}
	return ""
}
