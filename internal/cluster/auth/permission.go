package auth

import (
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/savepoint/natsstore"
)

// inboxes are the subjects of all answers. A client that may publish there can answer requests; to forge an answer it
// would have to guess a random inbox. NATS's own way, allow_responses, is worse: it lets a client publish to whatever
// reply subject a message that it receives has, and a client can send such a message to itself.
const inboxes = "_INBOX.>"

// answers are where a request from another account is answered: the server makes up a random subject for each.
const answers = "_R_.>"

// WorkerPermissions lets a worker be its tasks, given by name or as "operator.*", and nothing else. From, unless it is "", is the topology's previous
// instance, whose log the worker may read. It may write to each savepoint of its topology, and read those whose IDs are given: a
// permission cannot name streams by a part of their names. For the same reason it may add to the files of all tasks of its
// operators; their sizes and checksums are in the snapshots, which it cannot write.
func WorkerPermissions(p natscluster.Subjects, key string, slot cluster.WorkerSlot, tasks []string, from cluster.Instance, savepoints ...string) jwt.Permissions {
	topology := string(p) + "." + string(slot.Instance) + "."
	log := natslog.StreamName(string(p), string(slot.Instance))
	publish := []string{
		"$JS.API.DIRECT.GET." + log,
		"$JS.API.DIRECT.GET." + log + ".>",
		p.WorkerHeartbeat(slot),
		p.WorkerAPI(slot, cluster.VerbRenew),
		p.WorkerAPI(slot, cluster.VerbJournal),
		p.Event(string(slot.Instance)),
		answers,
	}
	for _, api := range workerAPI {
		publish = append(publish, mapped(p, api, log))
	}
	if from != "" {
		old := natslog.StreamName(string(p), string(from))
		publish = append(publish, "$JS.API.DIRECT.GET."+old, "$JS.API.DIRECT.GET."+old+".>", mapped(p, "STREAM.INFO", old), mapped(p, "STREAM.MSG.GET", old))
	}
	store := natsstore.Name{Prefix: string(p), Topology: slot.Instance.Name(), ID: "*"}
	publish = append(publish, store.Subjects())
	for _, store.ID = range savepoints {
		publish = append(publish, "$JS.API.DIRECT.GET."+store.Stream(), mapped(p, "STREAM.INFO", store.Stream()))
	}
	subscribe := []string{inbox(key), p.Worker(slot, "*")}
	for _, task := range tasks {
		publish = append(publish,
			topology+"*."+task+".*.*", // data, ctl and replay, from this task to any
			topology+"log."+task)
		subscribe = append(subscribe, topology+"*.*.*."+task)
		operator, _, _ := strings.Cut(task, ".")
		if files := topology + "log." + natslog.FileSubjects(operator); !slices.Contains(publish, files) {
			publish = append(publish, files)
		}
	}
	return permissions(publish, subscribe)
}

// journalPermissions lets a connection append to one journal, read it and purge it.
func journalPermissions(p natscluster.Subjects, key, owner, source string) jwt.Permissions {
	stream, subjects := p.Journal(owner, source)
	publish := []string{subjects + ".*", "$JS.API.DIRECT.GET." + stream}
	for _, api := range workerAPI {
		publish = append(publish, mapped(p, api, stream))
	}
	return permissions(publish, []string{inbox(key)})
}

// workerAPI lists the requests of workers to JetStream's API, besides direct gets.
var workerAPI = []string{"STREAM.INFO", "STREAM.MSG.GET", "STREAM.PURGE"}

// readAPI is workerAPI for people and supervisors.
var readAPI = []string{"STREAM.INFO", "STREAM.MSG.GET"}

// mapped returns the subject under which another account has a request of JetStream's API. By its own name it
// would be answered there too, by an error: the account has no JetStream.
func mapped(p natscluster.Subjects, api, stream string) string {
	return string(p) + ".jetstream." + api + "." + stream
}

// SupervisorPermissions lets a supervisor read the decisions, fetch artefacts, and speak for itself and to its workers.
func SupervisorPermissions(p natscluster.Subjects, key, name string) jwt.Permissions {
	return permissions(
		append(append(reads(p, "KV_"+p.Bucket()), reads(p, "OBJ_"+p.Artefacts())...),
			p.HostHeartbeat(name),
			p.HostAPI(name, "*"),
			p.Event("*"),
			string(p)+".worker.*.*."+name+".*."+cluster.VerbAssign,
			inboxes),
		[]string{inbox(key), p.Host(name, "*"), p.WorkerHeartbeats(name), p.Changed(">"), services})
}

// NimbusPermissions lets a nimbus decide: it makes and deletes streams, writes the bucket, and answers requests. It may
// not publish tuples, nor the messages of workers and supervisors.
func NimbusPermissions(p natscluster.Subjects, key string) jwt.Permissions {
	return permissions(
		[]string{
			"$JS.API.>", "$JS.ACK.>", "$JS.FC.>",
			"$KV." + p.Bucket() + ".>",
			"$O." + p.Artefacts() + ".>",
			string(p) + ".worker.>", // and p.Uploads
			p.Host("*", "*"),
			p.Event("*"),
			inboxes, answers,
		},
		[]string{inbox(key), string(p) + ".api.>", string(p) + ".heartbeat.>", p.Changed(">"), services})
}

// RolePermissions lets a user request what the role allows.
func RolePermissions(p natscluster.Subjects, key string, role cluster.Role) jwt.Permissions {
	publish := []string{p.UserAPI(cluster.View, "*", key), p.Host("*", cluster.VerbLogs)}
	subscribe := []string{inbox(key)}
	if role >= cluster.Operate {
		store := p.Artefacts()
		publish = append(publish, p.UserAPI(cluster.Operate, "*", key), "$O."+store+".>")
		publish = append(publish, reads(p, "OBJ_"+store)...)
		subscribe = append(subscribe, string(p)+".*.data.>") // tap
	}
	if role >= cluster.Admin {
		publish = append(publish, p.UserAPI(cluster.Admin, "*", key), services)
	}
	return permissions(publish, subscribe)
}

// services is the subject of discovery requests to NATS services. They answer to any reply subject, with all their
// rights, so only some users may ask.
const services = "$SRV.>"

// inbox is where a user's answers arrive.
func inbox(key string) string { return natscluster.InboxPrefix(key) + ".>" }

// reads returns the subjects of requests that read a stream without a consumer. The right to make consumers would be
// the right to have the server deliver the stream's messages to any subject.
func reads(p natscluster.Subjects, stream string) []string {
	subjects := []string{"$JS.API.DIRECT.GET." + stream, "$JS.API.DIRECT.GET." + stream + ".>"}
	for _, api := range readAPI {
		subjects = append(subjects, mapped(p, api, stream))
	}
	return subjects
}

func permissions(publish, subscribe []string) jwt.Permissions {
	return jwt.Permissions{Pub: jwt.Permission{Allow: publish}, Sub: jwt.Permission{Allow: subscribe}}
}

// slotName is how servers show a worker.
func slotName(s cluster.WorkerSlot) string {
	return "worker " + string(s.Instance) + " " + s.Supervisor + "/" + strconv.Itoa(s.Number)
}
