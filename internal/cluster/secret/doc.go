// Package secret seals the secrets of a topology, so that of all parts of a cluster only its supervisors can read them.
//
//	sealed, err := secret.Seal(public, secret.Use{Topology: "words", SHA256: sum, Args: args}, values) // who submits
//	opener, err := secret.ReadOpener("secrets.seed")                                                  // a supervisor
//	values, err := opener.Open(sealed, use)
//
// A cluster has one pair of curve keys, which "askback auth init" makes. The public one goes to the people who submit, the
// seed to supervisors. The sealed secrets travel in the record, through nimbus and the bucket, which cannot open them. The
// supervisor hands the opened ones to the worker by its file descriptor.
//
// # Caveats
//
// Each supervisor can open the secrets of all topologies: it may be told to run any of them. The box holds the use that the
// secrets are for, so nobody can submit another job with a box that was copied from a record. Within a job, nimbus keeps a
// box for later programs: see cluster.Kept. A box does not prove who has sealed it; the signature beside it does.
package secret
