package format

// A Registry names a schema registry with Confluent's API, for packages avro and protobuf.
//
// The functions for secrets are called for each request, from any goroutine, so a rotated secret needs
// no restart. See askback.Secret.
//
// Each process fetches a schema once, and caches up to 1,000. An answer may have 8 MiB and take 10 s, and redirects are
// not followed. A Kafka source also takes the id from the headers __value_schema_id and __key_schema_id.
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
	// IgnoreRules names rules of a schema's ruleSet that the job can do without. Askback applies none, and fails at any
	// other that is enabled: a transform, a condition or a migration. A sink never ignores one that encrypts. It looks
	// for new rules once a minute.
	IgnoreRules []string

	// Subject is where a sink finds its schema. Confluent's clients use "TOPIC-value" and "TOPIC-key" by
	// default. A source needs it only for its context, as in ":.eu:orders-value"; ":.:" is the default one.
	// A source that names no context fails at an id that stands for different schemas in different contexts.
	Subject string
	// Register lets a sink add its Avro schema to the subject. By default it must be there already.
	Register bool

	// ReplayBareBytes declares that release 0.4 has written the job's log with its option BareBytes, which the log does
	// not record. It has no effect once the job has been drained.
	ReplayBareBytes bool
}
