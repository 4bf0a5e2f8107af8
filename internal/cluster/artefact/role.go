package artefact

import (
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/askback/askback/internal/cluster"
)

// ReadsState reports whether the user with a public key may read state. A JWT is no secret, so the key must come from
// a subject that only this user may use: that of the request, or the inbox of the answer.
func (t Trust) ReadsState(key, token string) bool {
	if t.Open() || len(token) > maxProof {
		return t.Open()
	}
	claims, err := jwt.DecodeUserClaims(token) // checks the issuer's signature
	return err == nil && slices.Contains(t.Accounts, claims.Issuer) && !t.IsRevoked(claims.Subject) &&
		claims.Subject == key &&
		(claims.Tags.Contains(cluster.Operate.Tag()) || claims.Tags.Contains(cluster.Admin.Tag()))
}
