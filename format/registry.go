package format

// A Registry names a schema registry with Confluent's API, for packages avro and protobuf.
//
// The functions for secrets are called for each request, from any goroutine, so a rotated secret needs
// no restart. See askback.Secret.
type Registry struct {
	// URL is the registry's address, such as https://registry.example.com:8081. Beyond loopback it must
	// be https, unless Plaintext is set.
	URL string
	// Plaintext declares that schemas and passwords may cross the network unencrypted.
	Plaintext bool
	// CA returns the certificates, as PEM, that sign the registry's. The default is the system's.
	CA func() ([]byte, error)
	// Certificate and Key return the client's certificate chain and its private key, as PEM.
	Certificate, Key func() ([]byte, error)

	// User and Password log in with HTTP's basic authentication, and Token with a bearer token instead.
	User            string
	Password, Token func() ([]byte, error)

	// RejectUnknown makes it a record's fault that the registry has no schema with its id. By default a
	// source waits for the schema: a replica of the registry may lag, or URL may name the wrong registry.
	// A replay emits a record that was rejected, if the registry has the id by then.
	RejectUnknown bool
	// RejectUnreadable makes it a record's fault that its schema does not fit the source's type. By default
	// the topology fails, since Drop would discard all records of that schema, unless the registry shows
	// that the topic has several types.
	RejectUnreadable bool
	// IgnoreRules names rules of a schema's ruleSet that need not be applied. Askback applies none, warns
	// of a condition, and fails at a rule that should change a value. A sink never ignores one that encrypts.
	IgnoreRules []string
	// A value whose whole Avro schema is "bytes" is read and written without its length, as Confluent's
	// clients do. Other writers put the length in front, so a record that begins with the length of its
	// rest is ambiguous, and a source fails at it unless one of these is set.
	//
	// BareBytes declares that no record has a length. BytesHaveLength declares that every record has one,
	// and makes a sink write it.
	BareBytes, BytesHaveLength bool

	// Subject is where a sink finds its schema. Confluent's clients use "TOPIC-value" and "TOPIC-key" by
	// default. A source needs it only for its context, as in ":.eu:orders-value"; ":.:" is the default one.
	Subject string
	// Register lets a sink add its Avro schema to the subject. By default it must be there already.
	Register bool
}
