package rules

// MarksMessages reports whether each message of the JetStream sink names its run and its tuple, and
// its snapshots say from where on the stream is to be read back. Release 0.1 stored nothing, so its
// messages must be searched for by their Nats-Msg-Id.
func (r Rules) MarksMessages() bool { return r != First }

// RefusesAlteredMessages reports whether a tuple fails whose message JetStream would not keep as it
// is. Release 0.1 published it: line ends in headers became spaces, an ID lost the spaces around it,
// and a subject could have NUL or DEL.
func (r Rules) RefusesAlteredMessages() bool { return r != First }
