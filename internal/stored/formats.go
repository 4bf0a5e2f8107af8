package stored

// The formats, and what each one added. This program writes the last and reads all of them. Package rules has the
// behaviour that a replay of each needs, and docs/compatibility.md the steps of an upgrade.
//
// Format 0 (commit 3665355) predates release 0.1. Its logs do not record their plan, and its clusters use other NATS
// subjects.
//
// Format 1 (release 0.1, commit 1dc1913) records the plan, as a hash of its printed text. Its stores have no stamp.
//
// Format 2 (commit 60501d65) hashes only the meaning of a plan. It adds the list of files to the position of a file
// source, and state to the JetStream sink.
//
// Format 3 (commit bac980bb) stores values exactly: time zones, the other fields of a struct that embeds a time, and
// the time of an expiring key's last value.
//
// Format 4 (commit 9be70aad) adds the positions of sources with partitions, and those of transactional sinks.
//
// Format 5 (commit a09aa84a) adds savepoints, and logs that begin from one.
//
// Format 6 (release 0.2, commit 2c1d4c47) adds state files in the task log, for large state and state on disk, and
// stored indexes of time.
//
// Format 7 (release 0.3, commit b8f39f57) adds:
//   - routing that keeps the order of a key
//   - a description of the state in each snapshot
//   - snapshots that hold only the changes of a large position
//   - the state of tables, and the periods of Deduplicate on disk
//   - what the S3 sink and Parquet stage
//
// Format 8 (release 0.4, commit 6d7d0e0a) adds:
//   - dormant state, and what a job remembers for a rollback
//   - decimals, the bad rows of tables, and what a mirror knows of its target
//   - the marks that reveal damage in a log and in a journal
//   - the secrets that a job keeps
//   - the units of time and the scales that a source has read
//   - how far readers have seen the state of a task
//   - digests of the keys that the HTTP sink has sent
//   - small snapshots in one entry of the log
//
// Formats 7 and 8 stamped directories, and a cluster's records and task logs, with 6. Only the record of a job that
// kept or had changed secrets got the stamp 8. So the stamp 6 stands for format 6, 7 or 8.
//
// Format 9 adds the label of a log's rules, apart from the stamp, and names the rules in each snapshot. It records
// the reasons of a source's dead letters.
