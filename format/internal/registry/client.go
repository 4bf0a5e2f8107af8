// Package registry asks a schema registry for the packages avro and protobuf, and decides whose
// fault a failure is.
//
// Whatever goes wrong is an outage: a source with Drop would lose all its records, and a replay that
// gets another answer would emit others. That includes the answer that there is no such id, which a
// lagging replica gives too, unless the user has set RejectUnknown.
package registry

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
)

const (
	answerWithin  = 10 * time.Second
	maxAnswer     = 8 << 20
	maxReferences = 100
)

// A Client holds no connection between its calls: they are rare, and a format is never closed.
type Client format.Registry

// Check refuses settings that cannot work. It does no I/O.
func (c Client) Check(writing bool) error {
	u, err := url.Parse(c.URL)
	switch { // the URL is not shown: it may hold a password
	case err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "":
		return errors.New("format.Registry.URL is not of the form https://host:port")
	case strings.Contains(c.URL, "@"):
		return errors.New("format.Registry.URL has an @: log in with User and Password")
	case u.Scheme == "http" && (c.CA != nil || c.Certificate != nil):
		return errors.New("format.Registry has CA or Certificate, and its URL is http: use https")
	case u.Scheme == "http" && !c.Plaintext && !loopback(u.Hostname()):
		return fmt.Errorf("format.Registry.URL %s is beyond loopback and not encrypted: use https, or set Plaintext", c.URL)
	case (c.Certificate == nil) != (c.Key == nil):
		return errors.New("format.Registry needs Certificate and Key together")
	case (c.User == "") != (c.Password == nil):
		return errors.New("format.Registry needs User and Password together")
	case c.Password != nil && c.Token != nil:
		return errors.New("format.Registry has both Password and Token: choose one")
	case writing && strings.Trim(c.Subject, ".") == "":
		return errors.New(`format.Registry.Subject is needed for writing: for the values of a topic it is usually "TOPIC-value"`)
	}
	return nil
}

func loopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && ip.Unmap().IsLoopback()
}

// ErrUnknown occurs when the registry has no schema with the id of a record.
var ErrUnknown = errors.New("the registry has no schema with this id: " +
	"the record is not in the registry's wire format, or was written with another registry")

var errNotYet = errors.New("it has no schema with this id, or not yet: check Registry.URL; " +
	"if the record is at fault, set Registry.RejectUnknown, and declare DeadLetters[[]byte] or Drop on the source")

// Schema returns the schema of an id. Its error is ErrUnknown or an outage.
func (c Client) Schema(ctx context.Context, id uint32) (s sr.Schema, err error) {
	if id > 1<<31-1 { // Java's are signed
		return s, ErrUnknown
	}
	err = c.ask(func(api *sr.Client) error {
		if s, err = api.SchemaByID(ctx, int(id)); err == nil && s.Schema == "" {
			return errNoRegistry
		}
		return err
	})
	switch {
	case code(err) == 40403 && c.RejectUnknown:
		return s, ErrUnknown
	case code(err) == 40403:
		err = errNotYet
	}
	return s, c.outage(err)
}

// References returns the schemas that one refers to, each behind those that it needs itself.
func (c Client) References(ctx context.Context, s sr.Schema) (texts []string, err error) {
	seen := map[sr.SchemaReference]bool{}
	var follow func(s sr.Schema) error
	follow = func(s sr.Schema) error {
		for _, ref := range s.References {
			if ref.Name = ""; seen[ref] {
				continue
			}
			if seen[ref] = true; len(seen) > maxReferences {
				return fmt.Errorf("it refers to more than %d other schemas", maxReferences)
			}
			var found sr.SubjectSchema
			if err := c.ask(func(api *sr.Client) (err error) {
				found, err = api.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
				return err
			}); err != nil {
				return c.outage(fmt.Errorf("version %d of subject %q: %w", ref.Version, ref.Subject, err))
			}
			if err := follow(found.Schema); err != nil {
				return err
			}
			texts = append(texts, found.Schema.Schema)
		}
		return nil
	}
	err = follow(s)
	return texts, err
}

// ID returns the id of an Avro schema in the subject. Its error is permanent or an outage.
func (c Client) ID(ctx context.Context, schema string) (uint32, error) {
	s := sr.Schema{Schema: schema, Type: sr.TypeAvro}
	var found sr.SubjectSchema
	err := c.ask(func(api *sr.Client) (err error) {
		// Looking up comes first, since it needs no right to write.
		if found, err = api.LookupSchema(ctx, c.Subject, s); c.Register && absent(err) {
			found.ID, err = api.RegisterSchema(ctx, c.Subject, s, -1, -1)
		}
		return err
	})
	return uint32(found.ID), c.ofSubject(err, found, "does not have the sink's schema: register it, or set Registry.Register")
}

// Latest returns the newest schema of the subject. Its error is permanent or an outage.
func (c Client) Latest(ctx context.Context) (found sr.SubjectSchema, err error) {
	err = c.ask(func(api *sr.Client) (err error) {
		found, err = api.SchemaByVersion(ctx, c.Subject, -1)
		return err
	})
	return found, c.ofSubject(err, found, "has no schema: register one")
}

// ofSubject returns the error of a request for a sink, which is never the fault of a value.
func (c Client) ofSubject(err error, found sr.SubjectSchema, ifAbsent string) error {
	switch code := code(err); {
	case absent(err):
		return bolt.Permanent(fmt.Errorf("schema registry %s: subject %q %s", c.URL, c.Subject, ifAbsent))
	case code == 409 || code/100 == 409 || code/100 == 422:
		return bolt.Permanent(fmt.Errorf("schema registry %s: subject %q refuses the sink's schema: %.500s: "+
			"change the schema, or the subject's settings", c.URL, c.Subject, err))
	case err == nil && found.ID <= 0:
		err = errNoRegistry
	}
	return c.outage(err)
}

var errNoRegistry = errors.New("the answer is not that of a schema registry: check Registry.URL")

// code returns the registry's own number for an error, or 0.
func code(err error) int {
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		return answer.ErrorCode
	}
	return 0
}

func absent(err error) bool { return code(err) >= 40401 && code(err) <= 40403 }

func (c Client) outage(err error) error {
	if err == nil {
		return nil
	}
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		remedy := ""
		switch status := answer.StatusCode; {
		case status == http.StatusUnauthorized || status == http.StatusForbidden:
			remedy = ": check the Registry's User and Password, or Token, and their rights"
		case status < 400 || status == http.StatusNotFound && answer.ErrorCode < 40401:
			remedy = ": check Registry.URL"
		}
		err = fmt.Errorf("status %d: %.200q%s", answer.StatusCode, err, remedy)
	}
	return bolt.Outage(fmt.Errorf("schema registry %s: %w", c.URL, err))
}

// ask calls f with a client that has the present secrets.
func (c Client) ask(f func(*sr.Client) error) error {
	var failed error
	secret := func(name string, get func() ([]byte, error)) []byte {
		value, err := get()
		if err != nil {
			failed = fmt.Errorf("format.Registry.%s: %w", name, err)
		}
		return value
	}
	secure := &tls.Config{}
	if c.CA != nil {
		if secure.RootCAs = x509.NewCertPool(); !secure.RootCAs.AppendCertsFromPEM(secret("CA", c.CA)) && failed == nil {
			return errors.New("Registry.CA holds no certificate in PEM format")
		}
	}
	if c.Certificate != nil {
		pair, err := tls.X509KeyPair(secret("Certificate", c.Certificate), secret("Key", c.Key))
		if err != nil && failed == nil {
			return fmt.Errorf("Registry.Certificate and Registry.Key: %w", err)
		}
		secure.Certificates = []tls.Certificate{pair}
	}
	options := []sr.ClientOpt{sr.URLs(c.URL), sr.UserAgent("askback"), sr.HTTPClient(&http.Client{
		Timeout:   answerWithin,
		Transport: bounded{&http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: secure, DisableKeepAlives: true}},
		// A redirect could lead the password to an address without TLS.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	})}
	if c.Password != nil {
		options = append(options, sr.BasicAuth(c.User, string(secret("Password", c.Password))))
	}
	if c.Token != nil {
		options = append(options, sr.BearerToken(string(secret("Token", c.Token))))
	}
	if failed != nil {
		return failed
	}
	api, err := sr.NewClient(options...)
	if err != nil {
		return err
	}
	return f(api)
}

// bounded limits the size of answers.
type bounded struct{ http.RoundTripper }

func (b bounded) RoundTrip(request *http.Request) (*http.Response, error) {
	answer, err := b.RoundTripper.RoundTrip(request)
	if err == nil {
		answer.Body = http.MaxBytesReader(nil, answer.Body, maxAnswer)
	}
	return answer, err
}
