package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
)

// withSecrets returns a program whose box has the key of its letter.
func withSecrets(letter string, plan uint64, names ...string) *cluster.SubmitRequest {
	q := program(letter, plan)
	q.Sealed = &cluster.Sealed{Names: names, Key: letter, Box: []byte(letter)}
	return q
}

// secretRequest gives secrets in a box with a key, which is also their ID.
func (h *handing) secretRequest(key string, names ...string) *cluster.SecretRequest {
	box := &cluster.Box{Sealed: &cluster.Sealed{Names: names, Key: key, Box: []byte(key)}}
	return &cluster.SecretRequest{Name: "job", Of: h.record().Secrets().ID, ID: key, Box: box}
}

func (h *handing) secret(q *cluster.SecretRequest) error { return h.decided(h.core.Secret(h.now, q)) }

// hasSecrets checks from which box each secret of the job comes, as "name=key".
func (h *handing) hasSecrets(want string) {
	h.t.Helper()
	var got []string
	for _, b := range h.record().Secrets().Boxes {
		for _, name := range b.Sealed.Names {
			got = append(got, fmt.Sprintf("%s=%s", name, b.Sealed.Key))
		}
	}
	if strings.Join(got, " ") != want {
		h.t.Fatalf("the secrets are %v, want %s", got, want)
	}
}

func TestLateRequestBringsNoSecretBack(t *testing.T) {
	h := newHanding(t, withSecrets("a", 1, "db", "token"), "h1", "h2")
	first := h.secretRequest("first", "db")
	first.NoDrain = true
	h.must(h.secret(first))
	h.must(h.secret(first)) // its answer was lost
	h.hasSecrets("token=a db=first")
	second := h.secretRequest("second", "db")
	h.must(h.secret(second))
	h.must(h.secret(second))
	h.ends("")
	h.refuses(h.secret(first), "changed meanwhile")
	h.hasSecrets("token=a db=second")
}

// Output may depend on a secret, so no task replays with the new value. Workers that fail with it change nothing.
func TestSecretsChangeByHandover(t *testing.T) {
	h := newHanding(t, withSecrets("a", 1, "db"), "h1", "h2")
	h.fault = func(_ *cluster.Record, b *cluster.Heartbeat) {
		if b.Import != nil {
			b.Import.Refused = "wrong password"
		}
	}
	h.must(h.secret(h.secretRequest("wrong", "db")))
	h.ends("wrong password")
	h.hasSecrets("db=a")
	h.fault = nil
	h.must(h.secret(h.secretRequest("right", "db")))
	h.ends("")
	if h.hasSecrets("db=right"); h.record().Instance == h.first.Instance || h.record().Previous != nil {
		t.Errorf("the instance has stayed, or a rollback is possible: %+v", h.record())
	}
}

func TestSecretsThroughUpgradeAndRollback(t *testing.T) {
	h := newHanding(t, withSecrets("a", 1, "db", "token"), "h1", "h2")
	h.must(h.upgrade(withSecrets("b", 2, "token")))
	h.until(lifecycle.Loading)
	h.refuses(h.secret(h.secretRequest("lost", "db")), "in the middle of")
	h.ends("")
	h.hasSecrets("db=a token=b")
	if p := h.record().Previous; len(p.Secrets().Boxes) > 0 || p.Sealed.Key != "" {
		t.Errorf("the earlier program keeps secrets of its own: %+v", p.Secrets())
	}
	h.must(h.secret(h.secretRequest("new", "db")))
	h.ends("")
	h.must(h.rollback("back"))
	h.ends("")
	h.hasSecrets("token=b db=new")
}

// A stored record may have the earlier program with all of its secrets.
func TestRollbackKeepsTheNewerSecrets(t *testing.T) {
	h := newHanding(t, withSecrets("a", 1, "db", "token"), "h1", "h2")
	h.must(h.upgrade(withSecrets("b", 2, "token")))
	h.ends("")
	h.record().Previous.Deploy = h.first.Deploy()
	h.must(h.rollback("back"))
	h.ends("")
	h.hasSecrets("db=a token=b")
}

// sealedFor is secretRequest with a box for a public key.
func (h *handing) sealedFor(public, key string, names ...string) *cluster.SecretRequest {
	q := h.secretRequest(key, names...)
	q.Box.Sealed.For = public
	return q
}

// New secrets stop all workers, and none would be started again.
func TestSecretKeepsTheWorkersOfARevokedSigner(t *testing.T) {
	q := withSecrets("a", 1, "db")
	q.Artefact.Signer = "alice"
	h := newHanding(t, q, "h1", "h2")
	h.revoked = "alice"
	h.refuses(h.secret(h.secretRequest("new", "db")), "askback adopt job")
	resealed := h.secretRequest("resealed", "db")
	resealed.ID = resealed.Of
	h.must(h.secret(resealed))
}

func TestSecretKeepsTheWorkersOfAHostThatCannotOpenIt(t *testing.T) {
	h := newHanding(t, program("a", 1), "h1", "h2")
	has := func(keys map[string][]string) {
		h.keys = keys
		h.pass(time.Second)
	}
	has(map[string][]string{"h1": {"old"}})
	h.refuses(h.secret(h.sealedFor("old", "first", "db")), "supervisor h2 has no --secrets-key")

	has(map[string][]string{"h1": {"old"}, "h2": {"old"}})
	h.join("idle", 2) // it needs no key
	h.pass(time.Second)
	inPlace := h.sealedFor("old", "first", "db")
	inPlace.NoDrain = true
	h.must(h.secret(inPlace))

	has(map[string][]string{"h1": {"new"}, "h2": {"new"}})
	h.refuses(h.secret(h.sealedFor("new", "second", "token")), "no supervisor can open db")
	h.must(h.secret(h.sealedFor("new", "second", "db", "token")))
}

// A user has missed the new secrets.pub.
func TestProgramWithSecretsForARetiredKeyIsRefused(t *testing.T) {
	h := newHanding(t, withSecrets("a", 1, "db"), "h1", "h2")
	h.keys = map[string][]string{"h1": {"new"}, "h2": {"new"}}
	h.pass(time.Second)
	q := withSecrets("b", 1, "db")
	q.Resume, q.Sealed.For = true, "old"
	h.refuses(h.resume(q), "no supervisor can open db")
	q.Sealed.For = "new"
	h.must(h.resume(q))
}

// resume is ask for a submission that may be refused after its preparation.
func (h *handing) resume(q *cluster.SubmitRequest) error {
	h.t.Helper()
	s, _, _, err := h.core.Admit(q)
	h.must(err)
	w, err := h.core.Accept(h.now, s, "anna", "process")
	if err != nil {
		h.core.Reject(s)
	}
	return h.decided(w, nil, err)
}
