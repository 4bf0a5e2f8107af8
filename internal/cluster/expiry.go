package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// ExpiryNotice is how long before its end a certificate or credentials are announced.
const ExpiryNotice = 30 * 24 * time.Hour

// An ExpiryKind tells what expires.
type ExpiryKind string

// The kinds.
const (
	OfAuthority   ExpiryKind = "authority"   // the certificate of the CA
	OfCertificate ExpiryKind = "certificate" // of a NATS server
	OfCredentials ExpiryKind = "credentials"
	OfHTTP        ExpiryKind = "http" // the certificate of --http-cert
)

// An Expiry is the end of a certificate or of credentials.
type Expiry struct {
	Kind ExpiryKind `json:"kind"`
	Name string     `json:"name"` // of the owner
	At   time.Time  `json:"at"`
}

// Soon reports whether it is to be announced.
func (e Expiry) Soon(now time.Time) bool { return e.At.Sub(now) < ExpiryNotice }

// Notice announces the end, with the remedy.
func (e Expiry) Notice(now time.Time) string {
	what := "the certificate of " + e.Name
	remedy := `run "askback auth renew DIR", copy the files, and send the server SIGHUP`
	switch e.Kind {
	case OfAuthority:
		what, remedy = fmt.Sprintf("the CA %q", e.Name), `begin to replace it with "askback auth rotate DIR ca add"`
	case OfCredentials:
		what, remedy = "the credentials file of "+e.Name, `run "askback auth renew DIR", and copy the file to its owner`
	case OfHTTP:
		what, remedy = "the --http-cert of "+e.Name, "replace the file"
	}
	at := e.At.UTC().Format(time.RFC3339)
	switch left := e.At.Sub(now); {
	case left <= 0:
		return fmt.Sprintf("%s has expired at %s: %s", what, at, remedy)
	case left < 2*time.Hour:
		return fmt.Sprintf("%s expires in %v, at %s: %s", what, left.Round(time.Second), at, remedy)
	case left < 48*time.Hour:
		return fmt.Sprintf("%s expires in %.0f hours, at %s: %s", what, left.Hours(), at, remedy)
	default:
		return fmt.Sprintf("%s expires in %d days, at %s: %s", what, left/(24*time.Hour), at, remedy)
	}
}

// Earliest returns the first expiry of each kind and name, the nearest first.
func Earliest(lists ...[]Expiry) []Expiry {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b Expiry) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	seen := map[Expiry]bool{}
	return slices.DeleteFunc(all, func(e Expiry) bool {
		e.At = time.Time{}
		again := seen[e]
		seen[e] = true
		return again
	})
}
