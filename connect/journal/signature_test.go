package journal

import (
	"net/http"
	"testing"

	"github.com/askback/askback/format"
)

// Without the secret no header admits a request.
func FuzzSignature(f *testing.F) {
	for _, header := range []string{"sha256=", "sha256=00", "t=1,v1=,v1=00", "t=9223372036854775807, v1"} {
		f.Add(header, []byte(`{"id":"a"}`))
	}
	secret := []byte("only the sender knows it")
	github := Webhook("127.0.0.1:0", format.Text()).GitHub(secret)
	stripe := Webhook("127.0.0.1:0", format.Text()).Stripe(secret)
	f.Fuzz(func(t *testing.T, header string, body []byte) {
		r := &http.Request{Header: http.Header{"X-Hub-Signature-256": {header}, "Stripe-Signature": {header}}}
		if github.set.authenticate(r, body) == nil || stripe.set.authenticate(r, body) == nil {
			t.Fatal("the request is admitted")
		}
		stripe.set.key(r.Header, body)
	})
}
