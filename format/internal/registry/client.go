// Package registry asks a schema registry for the packages avro and protobuf, and decides whose
// fault a failure is.
//
// Whatever goes wrong is an outage: a source with Drop would lose all its records, and a replay that
// gets another answer would emit others. That includes the answer that there is no such id, which a
// lagging replica gives too, unless the user has set RejectUnknown.
package registry

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/stored/rules"
)

const (
	answerWithin  = 10 * time.Second
	maxAnswer     = 8 << 20
	maxReferences = 100
	maxVersions   = 100 // that a sink looks at
)

// A Client holds no connection between its calls: they are rare, and a format is never closed.
type Client format.Registry

// Check refuses settings that cannot work. It does no I/O. A plain format has the nil Client.
func (c *Client) Check(writing bool) error {
	if c == nil {
		return nil
	}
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

// A Schema is an answer of the registry. The library's type knows only some kinds of rules.
type Schema struct {
	ID         int                                `json:"id"`
	Version    int                                `json:"version"`
	Text       string                             `json:"schema"`
	Type       sr.SchemaType                      `json:"schemaType"`
	References []sr.SchemaReference               `json:"references"`
	Rules      ruleSet                            `json:"ruleSet"`
	Subject    string                             `json:"subject"`
	Metadata   struct{ Tags map[string][]string } `json:"metadata"`
}

func (c Client) do(ctx context.Context, path string, answer any) error {
	return c.ask(func(api *sr.Client) error { return api.Do(ctx, http.MethodGet, path, nil, answer) })
}

// get asks for a schema.
func (c Client) get(ctx context.Context, path string) (s Schema, err error) {
	if err = c.do(ctx, path, &s); err == nil && s.Text == "" {
		err = errNoRegistry
	}
	return s, err
}

// byKey asks for a schema in the subject's context. Each context counts its own ids.
func (c Client) byKey(ctx context.Context, id Key) (Schema, error) {
	switch {
	case id.GUID != [16]byte{}:
		return c.get(ctx, "/schemas/guids/"+id.String())
	case c.context() == "" || rules.FromContext(ctx).ResolvesWholeSchemas():
		return c.get(ctx, "/schemas/ids/"+id.String())
	}
	s, err := c.get(sr.WithParams(ctx, sr.Subject(c.Subject)), "/schemas/ids/"+id.String())
	if absent(err) { // it may be of another subject
		return c.get(sr.WithParams(ctx, sr.Subject(c.context())), "/schemas/ids/"+id.String())
	}
	return s, err
}

// context returns the beginning of a qualified subject, such as ":.eu:".
func (c Client) context() string {
	if name, qualified := strings.CutPrefix(c.Subject, ":."); qualified {
		name, _, _ = strings.Cut(name, ":")
		return ":." + name + ":"
	}
	return ""
}

// version asks for a version of a subject, which is in the context of c.Subject unless it names one.
func (c Client) version(ctx context.Context, subject string, version any) (Schema, error) {
	if !strings.HasPrefix(subject, ":.") && !rules.FromContext(ctx).ResolvesWholeSchemas() {
		subject = c.context() + subject
	}
	return c.get(ctx, fmt.Sprintf("/subjects/%s/versions/%v", url.PathEscape(subject), version))
}

// Schema returns the schema of a record. Its error is ErrUnknown or an outage.
func (c Client) Schema(ctx context.Context, id Key) (s Schema, err error) {
	if id.ID > 1<<31-1 { // Java's are signed
		return s, ErrUnknown
	}
	switch s, err = c.byKey(ctx, id); {
	case code(err) == 40403 && c.RejectUnknown:
		return s, ErrUnknown
	case code(err) == 40403:
		err = errNotYet
	case err == nil:
		return s, c.checkContexts(ctx, id, s)
	}
	return s, c.outage(err)
}

// Unreadable returns the error for a record whose schema does not fit the source.
func (c Client) Unreadable(ctx context.Context, err error) error {
	if err == nil || bolt.IsOutage(err) || bolt.IsPermanent(err) || c.RejectUnreadable || rules.FromContext(ctx).ResolvesWholeSchemas() {
		return err
	}
	return bolt.Permanent(fmt.Errorf("%w (to skip all such records, set Registry.RejectUnreadable, and declare DeadLetters[[]byte] or Drop)", err))
}

// Foreign is Unreadable for the schema s of an id, if the source reads types of some names. Its records are merely bad
// ones if it is of another type, and their topic is meant to have the source's too: as a version of the same subject, or
// in a subject that is named after that type.
func (c Client) Foreign(ctx context.Context, id Key, s Schema, names []string, cause error) error {
	name := `(\Q` + strings.Join(names, `\E|\Q`) + `\E)`
	defines, named := regexp.MustCompile(`("name"\s*:\s*"([^"]*\.)?|message\s+)`+name+`["\s{]`), regexp.MustCompile(`(^|[-.:])`+name+"$")
	if !bolt.IsPermanent(c.Unreadable(ctx, cause)) || names == nil || defines.MatchString(s.Text) {
		return c.Unreadable(ctx, cause)
	}
	subjects, err := c.subjects(ctx, id)
	err = passing(err)
	for _, subject := range subjects {
		var all []Schema
		topic := cmp.Or(subject[:strings.LastIndexByte(subject, '-')+1], c.context())
		err = errors.Join(err, passing(c.do(sr.WithParams(ctx, sr.SubjectPrefix(topic)), "/schemas", &all)))
		if slices.ContainsFunc(all, func(o Schema) bool {
			return named.MatchString(o.Subject) || o.Subject == subject && defines.MatchString(o.Text)
		}) {
			return cause
		}
	}
	return cmp.Or(c.outage(err), c.Unreadable(ctx, cause))
}

// Texts returns the text of a schema behind those that it refers to, each behind those that it needs itself.
func (c Client) Texts(ctx context.Context, s Schema, want sr.SchemaType) (texts []string, err error) {
	if s.Type != want {
		return nil, fmt.Errorf("it is of type %v, and not %v", s.Type, want)
	}
	seen := map[sr.SchemaReference]bool{}
	var follow func(s Schema) error
	follow = func(s Schema) error {
		for _, ref := range s.References {
			if ref.Name = ""; seen[ref] {
				continue
			}
			if seen[ref] = true; len(seen) > maxReferences {
				return fmt.Errorf("it refers to more than %d other schemas", maxReferences)
			}
			found, err := c.version(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
			if err != nil {
				return c.outage(fmt.Errorf("version %d of subject %q: %w", ref.Version, ref.Subject, err))
			}
			if err := follow(found); err != nil {
				return err
			}
		}
		texts = append(texts, s.Text)
		return nil
	}
	err = follow(s)
	return texts, err
}

// ID returns the id of an Avro schema in the subject. Its error is permanent or an outage.
func (c Client) ID(ctx context.Context, schema string) (uint32, error) {
	// The rules of the newest version count too: ours may be from before a field was to be encrypted.
	newest, err := c.version(ctx, c.Subject, "latest")
	if err != nil && !absent(err) {
		return 0, c.outage(err)
	}
	if err := c.checkWriting(ctx, newest); err != nil {
		return 0, err
	}
	s := sr.Schema{Schema: schema, Type: sr.TypeAvro}
	var found Schema
	err = c.ask(func(api *sr.Client) error {
		// Looking up comes first, since it needs no right to write.
		err := api.Do(ctx, http.MethodPost, "/subjects/"+url.PathEscape(c.Subject), s, &found)
		if c.Register && absent(err) {
			found.ID, err = api.RegisterSchema(ctx, c.Subject, s, -1, -1)
		}
		return err
	})
	if err := c.ofSubject(err, found, "does not have the sink's schema: register it, or set Registry.Register"); err != nil {
		return 0, err
	}
	id := uint32(found.ID)
	if found.ID == newest.ID {
		return id, nil
	} else if found.Text == "" { // it is new, and the registry may have given it rules
		found, err = c.byKey(ctx, Key{ID: id})
	}
	return id, cmp.Or(c.outage(err), c.checkWriting(ctx, found))
}

// Newest returns the newest version of the subject that fits a sink wholly, or else the newest that fits in part. Its
// error is permanent or an outage.
func (c Client) Newest(ctx context.Context, fits func(Schema) (wholly bool, err error)) (best Schema, err error) {
	newest, err := c.version(ctx, c.Subject, "latest")
	if err := cmp.Or(c.ofSubject(err, newest, "has no schema: register one"), c.checkWriting(ctx, newest)); err != nil {
		return newest, err
	}
	var misfit error
	for s, back, wholly := newest, 0, false; !wholly && back < min(max(newest.Version, 1), maxVersions); back++ {
		if back > 0 {
			if s, err = c.version(ctx, c.Subject, newest.Version-back); absent(err) {
				continue
			} else if err != nil {
				return s, c.outage(err)
			}
		}
		if wholly, err = fits(s); bolt.IsOutage(err) {
			return s, err
		} else if misfit = cmp.Or(misfit, err); err == nil && (wholly || best.ID == 0) {
			best = s
		}
	}
	switch best.ID {
	case 0:
		return best, bolt.Permanent(fmt.Errorf("schema registry %s: version %d of subject %q: %w: "+
			"register the sink's schema, or name another subject", c.URL, newest.Version, c.Subject, misfit))
	case newest.ID:
		return best, nil
	}
	return best, c.checkWriting(ctx, best)
}

// ofSubject returns the error of a request for a sink, which is never the fault of a value.
func (c Client) ofSubject(err error, found Schema, ifAbsent string) error {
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
