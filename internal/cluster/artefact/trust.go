package artefact

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// Trust decides whose artefacts are run. The zero value is an open cluster, which runs everybody's.
type Trust struct {
	// Accounts are the public keys by which the JWTs of users are issued: the account's own, and its signing keys for
	// people. Nimbus's signing key is not among them: it issues workers only.
	Accounts []string
	// Revoked returns the public keys of the users who count no more, as they are now; nil: there are none.
	Revoked func() []string `json:"-"`
	// Now, when it is not zero, is when the signer's permission must hold. Nimbus sets it when a topology is submitted;
	// supervisors leave it zero, since a program keeps running after its user's permission has expired.
	Now time.Time
}

// Open reports whether everybody's artefacts are run.
func (t Trust) Open() bool { return len(t.Accounts) == 0 }

// IsRevoked reports whether the user of a public key counts no more.
func (t Trust) IsRevoked(key string) bool {
	return t.Revoked != nil && slices.Contains(t.Revoked(), key)
}

// TrustOf returns the trust in all users of a user's own cluster, revoked or not.
func TrustOf(u *natscluster.User) Trust {
	claims, err := jwt.DecodeUserClaims(u.JWT())
	if err != nil { // an open cluster
		return Trust{}
	}
	return Trust{Accounts: []string{claims.Issuer}}
}

// maxProof is the longest proof in bytes.
const maxProof = 16 << 10

// A Statement is what a user signs beside the program: as which topology it runs, with which arguments (the environment of
// --env among them), and for which submission.
type Statement struct {
	Name string
	Args []string
	// Sealed are the secrets; nil is none.
	Sealed *cluster.Sealed
	Nonce  string
}

// Of returns the statement of a record.
func Of(r *cluster.Record) Statement {
	return Statement{Name: r.Instance.Name(), Args: r.Args, Sealed: r.Sealed, Nonce: r.Nonce}
}

// OfDeploy returns the statement of a program.
func OfDeploy(d cluster.Deploy) Statement {
	return Statement{Name: d.Spec.Name, Args: d.Args, Sealed: d.Sealed, Nonce: d.Nonce}
}

// OfBox returns the statement that some secrets of a topology came with.
func OfBox(name string, b *cluster.Box) Statement {
	return Statement{Name: name, Args: b.Args, Sealed: b.Sealed, Nonce: b.Nonce}
}

// Sign signs an artefact with a statement, for a user. Without a user, as in an open cluster, the artefact stays unsigned.
func Sign(u *natscluster.User, s Statement, a *cluster.Artefact) error {
	if err := cmp.Or(cluster.CheckName("topology", s.Name, cluster.MaxName), check(*a)); err != nil {
		return err
	}
	if u.Key() == "" {
		return nil
	}
	signature, err := u.Sign(s.message(a.SHA256))
	if err != nil {
		return fmt.Errorf("sign %s: %w", s.Name, err)
	}
	a.Signer, a.Signature, a.Proof = u.Key(), signature, u.JWT()
	return nil
}

// Verify returns an error unless a trusted user has signed the artefact with that statement. It does not look at the bytes: see
// Get.
func Verify(a cluster.Artefact, s Statement, trust Trust) error {
	if err := cmp.Or(cluster.CheckName("topology", s.Name, cluster.MaxName), check(a)); err != nil {
		return err
	}
	if trust.Open() && a.Signer == "" {
		return nil
	}
	if !trust.Open() {
		if err := proven(a, s.Name, trust); err != nil {
			return err
		}
	}
	return signed(a, s)
}

func signed(a cluster.Artefact, s Statement) error {
	refuse := func(why string) error {
		return fmt.Errorf("%w: %s as topology %s: %s; submit it again with credentials of its user", ErrSignature, short(a.SHA256), s.Name, why)
	}
	key, err := nkeys.FromPublicKey(a.Signer)
	if err != nil || !nkeys.IsValidPublicUserKey(a.Signer) {
		return refuse("the signer is no user's key")
	}
	if err := key.Verify(s.message(a.SHA256), a.Signature); err != nil {
		return refuse("it was not signed by " + a.Signer + " with these arguments")
	}
	return nil
}

// proven checks that the cluster knows the signer, and that the signer may submit.
func proven(a cluster.Artefact, name string, trust Trust) error {
	refuse := func(why string) error {
		return fmt.Errorf("%w: %s as topology %s: %s; submit it with credentials of role operate or admin", ErrUntrusted, short(a.SHA256), name, why)
	}
	if a.Signer == "" {
		return refuse("it is not signed")
	}
	if len(a.Proof) > maxProof {
		return refuse("its proof is too long")
	}
	claims, err := jwt.DecodeUserClaims(a.Proof) // checks the issuer's signature
	switch {
	case err != nil:
		return refuse("its proof is no user's JWT")
	case claims.Subject != a.Signer:
		return refuse("its proof is of another user")
	case !slices.Contains(trust.Accounts, claims.Issuer):
		return refuse("its signer was issued by " + claims.Issuer + ", which this cluster does not know")
	case trust.IsRevoked(a.Signer):
		return Revoked(a, name)
	case !claims.Tags.Contains(cluster.Operate.Tag()) && !claims.Tags.Contains(cluster.Admin.Tag()):
		return refuse("its signer may not submit")
	case !trust.Now.IsZero() && claims.Expires != 0 && trust.Now.Unix() >= claims.Expires:
		return refuse("its signer's credentials expired at " + time.Unix(claims.Expires, 0).UTC().Format(time.RFC3339))
	case !trust.Now.IsZero() && claims.NotBefore > trust.Now.Unix():
		return refuse("its signer's credentials do not hold yet")
	}
	return nil
}

// Revoked returns the ErrUntrusted of a topology's program whose signer is revoked.
func Revoked(a cluster.Artefact, name string) error {
	return fmt.Errorf("%w: %s as topology %s: its signer's credentials were revoked; "+
		"\"askback adopt %[3]s\" keeps the job", ErrUntrusted, short(a.SHA256), name)
}

// message returns the signed text. Its first line names its purpose, so that it cannot be mistaken for a server's nonce. The
// rest is JSON, in which no argument can pass for two.
func (s Statement) message(sha string) []byte {
	var box []byte
	if s.Sealed != nil {
		box = s.Sealed.Box
	}
	text, err := json.Marshal(struct {
		Name   string   `json:"name"`
		SHA256 string   `json:"sha256"`
		Args   [][]byte `json:"args"`
		Box    []byte   `json:"box"`
		Nonce  string   `json:"nonce"`
	}{s.Name, sha, asBytes(s.Args), box, s.Nonce})
	if err != nil {
		panic("strings are JSON: " + err.Error())
	}
	return append([]byte("askback submission 2\n"), text...)
}

// asBytes keeps the bytes of arguments that are no UTF-8, which JSON would replace.
func asBytes(args []string) [][]byte {
	all := make([][]byte, len(args))
	for i, arg := range args {
		all[i] = []byte(arg)
	}
	return all
}

// NameOf returns the name of the user with that public key, as a JWT of the cluster proves it, or the key.
func (t Trust) NameOf(key, token string) string {
	name, _ := t.User(key, token)
	return name
}

// User is NameOf, with the end of the user's credentials; that is zero if it is not known, or there is none.
func (t Trust) User(key, token string) (name string, expires time.Time) {
	if len(token) == 0 || len(token) > maxProof {
		return key, time.Time{}
	}
	claims, err := jwt.DecodeUserClaims(token) // checks the issuer's signature
	if err != nil || claims.Subject != key || claims.Name == "" || !slices.Contains(t.Accounts, claims.Issuer) {
		return key, time.Time{}
	}
	if claims.Expires != 0 {
		expires = time.Unix(claims.Expires, 0).UTC()
	}
	return claims.Name, expires
}
