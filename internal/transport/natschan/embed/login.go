package embed

import (
	"encoding/base64"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"
)

// A clientKey is the public key of the only user that a server admits. Its clients share the account that an open
// server has, so a store stays the same with and without it.
type clientKey string

// Check implements server.Authentication.
func (k clientKey) Check(c server.ClientAuthentication) bool {
	if from := c.RemoteAddress(); from != nil && from.Network() == "pipe" { // this process
		return true
	}
	pair, err := nkeys.FromPublicKey(string(k))
	if err != nil {
		return false
	}
	signature, err := base64.RawURLEncoding.DecodeString(c.GetOpts().Sig)
	return err == nil && len(c.GetNonce()) > 0 && pair.Verify(c.GetNonce(), signature) == nil
}
