package s3

// DisplayName names what the source reads, for the web UI.
func (s *Source[T]) DisplayName() string { return s.set.address }

// LagUnit returns "bytes"; see stream.Source.
func (*Source[T]) LagUnit() string { return "bytes" }

// DisplayName names what the sink writes, for the web UI.
func (f newWriter[T]) DisplayName() string { return f().(*writer[T]).address }
