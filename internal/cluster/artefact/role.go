package artefact

import (
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// ReadsState reports whether the answer to a request goes to a user who may read state. A JWT is no
// secret, but only its user can subscribe to that user's inbox.
func (t Trust) ReadsState(reply, token string) bool {
	if t.Open() || len(token) > maxProof {
		return t.Open()
	}
	claims, err := jwt.DecodeUserClaims(token) // checks the issuer's signature
	return err == nil && slices.Contains(t.Accounts, claims.Issuer) && !t.IsRevoked(claims.Subject) &&
		strings.HasPrefix(reply, natscluster.InboxPrefix(claims.Subject)+".") &&
		(claims.Tags.Contains(cluster.Operate.Tag()) || claims.Tags.Contains(cluster.Admin.Tag()))
}
