// Package auth defines the permissions of each role in a cluster, in the terms of NATS, and makes the keys,
// certificates and server configurations for it.
//
//	summary, err := auth.Init("keys", auth.Options{Servers: servers, Supervisors: []string{"host-1"}}) // once
//	issuer, err := auth.ReadIssuer("keys/issuer.json", subjects, user.Key())                            // nimbus
//	token, err := issuer.IssueWorker(key, slot, tasks, "", 24*time.Hour)
//
// For Kubernetes, Release.Fit names the servers and supervisors after the chart's pods, and Secrets packs their files.
//
// # The nouns
//
// NATS servers accept the accounts that the operator has signed. A message published in one account is not seen in
// another, but for what they pass to each other. The cluster's account has nimbus and all of JetStream. The users'
// account has supervisors and people.
// There are 32 workers' accounts, which have workers, and no JetStream: their requests to their log pass to
// the cluster's account. Nimbus gives each topology an account of its own, as long as there are as many. Users have a key
// each, and a JWT that lists what they may publish and subscribe to; servers check it without asking any other service.
//
//	who         account   made by          may publish                                  may listen to
//	worker      workers   nimbus's key     tuples from its tasks, their log, its heartbeat   tuples to its tasks, its orders
//	supervisor  users     users' key       its heartbeat, orders to its workers, events      its requests, heartbeats
//	                                                                                         of its workers
//	nimbus      cluster   cluster's key    the bucket, JetStream's API, events          requests, heartbeats
//	view        users     users' key       requests that look                           –
//	operate     users     users' key       requests that change, artefacts              tuples (tap)
//	admin       users     users' key       requests that concern hosts                  tuples (tap)
//
// and all of them may subscribe to their own inbox. A denial is reported to the client, as an asynchronous error of its
// connection, and is in the server's log.
//
// # Why several accounts
//
// Permissions restrict where a client publishes, but not the reply subject that it names: NATS does not check reply
// subjects. In one account, a worker that may append to its own log could name "$KV.…" as reply subject of an append,
// and the server's answer would overwrite a record; or "$JS.API.STREAM.PURGE.…", and it would purge another's log.
// Between accounts the server answers by a subject that it makes up, and brings the answer back to the account that
// asked, where it ends. So a worker can misdirect answers to workers of its own account only. Those can be recognized: a
// message read from a stream has a header (natscluster.FromStream), tuples have no headers at all, and JetStream's other
// answers are neither assignments nor frames. The same holds for people and supervisors within their account.
//
// # The caller's duties
//
// Keep the files marked offline away from all servers. Give each file to its owner only. Renew certificates before they
// end; Rotate replaces the keys that hosts have. An Issuer gives workers a limited time: hand them a new JWT before it
// is over. A service that answers requests must look at the reply subject first: natscluster.ValidReply.
//
// # Limits
//
// A server takes a number of connections, three quarters of them for workers, 64 KiB from a client that it does not know yet,
// and a number of subscriptions of each user. Answers that do not come are waited for seconds, and for a heartbeat 100 ms. A
// client that does not read is cut off when 64 MiB wait for it.
//
// # Caveats
//
// A worker of more than about 200 tasks may speak for all tasks of their operators, in its topology: its JWT would be longer
// than a server takes.
//
// Users of an account share its connections and subscriptions: a worker's program that takes all of those for workers keeps
// other workers from connecting, and has no effect on nimbus, supervisors and people.
//
// A JWT cannot be taken back: the permissions in it end with its time, or with the account's JWT in the servers'
// configurations, where revocations can be put. A worker's tasks are safe from an earlier worker of the same slot by
// the task log's fence, not by permissions.
//
// A worker may write to every savepoint of its topology, and read the one that its instance begins from. People reach
// savepoints through nimbus only.
//
// A worker that runs a source may ask nimbus for any journal of its job, of any size. It gets a second JWT, for that stream alone.
//
// Purging is granted for a topology's log as a whole, and so is reading it: the workers of one topology trust each
// other that far. Supervisors answer people, so they may publish to any inbox; to forge an answer they would have to
// guess the inbox it is awaited at.
package auth
