package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/rules"
)

// A ruleSet is what a schema asks its clients to do with each record. We apply none of it.
type ruleSet struct {
	Domain    []rule `json:"domainRules"`
	Encoding  []rule `json:"encodingRules"`
	Migration []rule `json:"migrationRules"`
}

type rule struct {
	Name, Kind, Mode, Type string
	Tags                   []string
	Disabled               bool
}

// checkRules returns a permanent error if a client should apply one of the rules in a mode, such as WRITE or UPGRADE.
// Up to release 0.4 a condition passed, and so did a migration that fills no field.
func (c Client) checkRules(ctx context.Context, list []rule, mode string, fillsNothing bool) error {
	for _, r := range list {
		err := fmt.Errorf("schema registry %s: the schema has the rule %q (%s, %s), which Askback cannot apply", c.URL, r.Name, r.Type, r.Mode)
		switch {
		case r.Disabled || r.Mode != "UPDOWN" && !strings.Contains(r.Mode, mode) && r.Mode != "":
		case mode == "WRITE" && strings.HasPrefix(r.Type, "ENCRYPT"):
			return bolt.Permanent(fmt.Errorf("%w, so it would write clear text: name a subject other than %q", err, c.Subject))
		case slices.Contains(c.IgnoreRules, r.Name):
		case (fillsNothing || r.Kind == "CONDITION") && !rules.FromContext(ctx).RefusesRisks():
		default:
			return bolt.Permanent(fmt.Errorf("%w: if the job can do without it, add it to Registry.IgnoreRules", err))
		}
	}
	return nil
}

func (c Client) checkWriting(ctx context.Context, s Schema) error {
	return c.checkRules(ctx, slices.Concat(s.Rules.Domain, s.Rules.Encoding), "WRITE", false)
}

// CheckReading returns a permanent error if a rule should change what a source reads. Lacks says that the source has a
// field which the schema has not, and which a migration may fill. Reads reports whether it reads a field with a tag.
func (c Client) CheckReading(ctx context.Context, id Key, s Schema, lacks bool, reads func(tag string) bool) error {
	list := slices.DeleteFunc(slices.Concat(s.Rules.Domain, s.Rules.Encoding), func(r rule) bool {
		return (r.Type == "ENCRYPT" || r.Type == "CEL_FIELD") && len(r.Tags) > 0 && len(s.Metadata.Tags) == 0 && !slices.ContainsFunc(r.Tags, reads)
	})
	if err := cmp.Or(c.checkRules(ctx, list, "READ", false), c.checkRules(ctx, s.Rules.Migration, "DOWNGRADE", !lacks)); err != nil {
		return err
	}
	subjects, err := c.subjects(ctx, id)
	err = passing(err)
	for _, subject := range subjects { // a rule for upgrades is on the newer schema
		newest, failed := c.version(ctx, subject, "latest")
		if err = errors.Join(err, passing(failed)); failed == nil && newest.Text != s.Text {
			if err := c.checkRules(ctx, newest.Rules.Migration, "UPGRADE", !lacks); err != nil {
				return err
			}
		}
	}
	if lacks || rules.FromContext(ctx).RefusesRisks() {
		return c.outage(err)
	}
	return nil
}

// RecheckEvery is how often a sink that writes looks for new rules. Only tests change it.
var RecheckEvery = time.Minute

// A Lookout finds the rules that a subject gets while its sinks run. It holds no goroutine.
type Lookout struct {
	rests   atomic.Bool
	version int // 0 before the first call; only who has set rests uses it
}

// Check is called for each value, once the sink has its schema. It passes over an outage, since the sink can write
// without the registry.
func (l *Lookout) Check(ctx context.Context, c *Client) error {
	if l.rests.Load() || l.rests.Swap(true) {
		return nil
	}
	if l.version != 0 {
		brief, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		newest, err := c.version(brief, c.Subject, "latest")
		if (err == nil || absent(err)) && newest.Version != l.version {
			if err := c.checkWriting(ctx, newest); err != nil {
				l.rests.Store(false)
				return err
			}
			l.version = newest.Version
		}
	}
	l.version = cmp.Or(l.version, -1)
	time.AfterFunc(RecheckEvery, func() { l.rests.Store(false) })
	return nil
}

// subjects returns those that have the schema of an id, or else the declared one.
func (c Client) subjects(ctx context.Context, id Key) (names []string, err error) {
	var uses []struct{ Subject string }
	if id.ID != 0 {
		err = c.do(sr.WithParams(ctx, sr.Subject(c.context())), fmt.Sprintf("/schemas/ids/%v/versions", id), &uses)
	}
	for _, u := range uses[:min(len(uses), maxReferences)] {
		names = append(names, u.Subject)
	}
	if names == nil && c.Subject != c.context() {
		names = []string{c.Subject}
	}
	return names, err
}

// passing returns an error unless it says that this registry will never tell. A source may have no right to read
// subjects, and some registries answer only a part of the API.
func passing(err error) error {
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		if s := answer.StatusCode; s != http.StatusTooManyRequests && s != http.StatusRequestTimeout && (s < 500 || s == http.StatusNotImplemented) {
			return nil
		}
	} else if _, network := errors.AsType[*url.Error](err); !network {
		return nil
	}
	return err
}
