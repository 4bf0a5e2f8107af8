package journal

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// GitHub admits only requests that GitHub has signed with a webhook's secret: the header
// X-Hub-Signature-256 is the HMAC of the body. Keys are kept for three days, unless Options.Window is set.
func (s *WebhookSource[T]) GitHub(secret []byte) *WebhookSource[T] {
	secret = s.set.secret("GitHub", secret)
	return s.Authenticate(func(r *http.Request, body []byte) error {
		shown, ok := strings.CutPrefix(r.Header.Get("X-Hub-Signature-256"), "sha256=")
		if !ok || !signed(secret, "", body, shown) {
			return errors.New("X-Hub-Signature-256 is missing or wrong: give the webhook the secret of the receiver")
		}
		return nil
	})
}

// stripeTolerance is how far the time of a signature may be from this machine's.
const stripeTolerance = 5 * time.Minute

// Stripe admits only requests that Stripe has signed with an endpoint's secret ("whsec_…") within
// five minutes of now. Unless Key is given, the id of an event is its key. Keys are kept for three
// days, unless Options.Window is set.
func (s *WebhookSource[T]) Stripe(secret []byte) *WebhookSource[T] {
	secret = s.set.secret("Stripe", secret)
	if s.set.key == nil {
		s.set.key = func(_ http.Header, body []byte) string {
			var event struct{ ID string }
			_ = json.Unmarshal(body, &event) // then it has no key
			return event.ID
		}
	}
	return s.Authenticate(func(r *http.Request, body []byte) error {
		var stamp string
		var shown []string // several while a secret is replaced
		for part := range strings.SplitSeq(r.Header.Get("Stripe-Signature"), ",") {
			switch name, value, _ := strings.Cut(strings.TrimSpace(part), "="); name {
			case "t":
				stamp = value
			case "v1":
				shown = append(shown, value)
			}
		}
		seconds, err := strconv.ParseInt(stamp, 10, 64)
		if err != nil || !signed(secret, stamp+".", body, shown...) {
			return errors.New("Stripe-Signature is missing or wrong: give the receiver the secret of the endpoint")
		}
		if time.Since(time.Unix(seconds, 0)).Abs() > stripeTolerance {
			return fmt.Errorf("the time in Stripe-Signature is more than %v from the receiver's clock", stripeTolerance)
		}
		return nil
	})
}

// secret returns a copy of a secret. Anyone could sign with an empty one.
func (w *webhook) secret(method string, secret []byte) []byte {
	if len(secret) == 0 {
		w.err = fmt.Errorf("the secret of %s is empty: read it with askback.Secret", method)
	}
	w.signs = true
	return slices.Clone(secret)
}

// signed reports whether one of the signatures is the HMAC-SHA256 of prefix and body, in hex.
func signed(secret []byte, prefix string, body []byte, signatures ...string) bool {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(prefix))
	mac.Write(body)
	want := mac.Sum(nil)
	return slices.ContainsFunc(signatures, func(signature string) bool {
		got, err := hex.DecodeString(signature)
		return err == nil && hmac.Equal(got, want)
	})
}
