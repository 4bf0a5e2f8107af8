package core

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// Secret decides that a topology has other secrets. Without a Write the request is a repeated one.
func (c *Core) Secret(now time.Time, q *cluster.SecretRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, q.Check())
	if err != nil {
		return nil, nil, err
	}
	r := t.record
	had, given := r.Secrets(), cluster.Kept{}
	if q.Box != nil {
		given.Boxes = []cluster.Box{*q.Box}
	}
	has := given.Over(had.Without(q.Remove))
	has.ID = q.ID
	switch {
	case had.ID == q.ID && q.ID != q.Of, len(had.Boxes)+len(has.Boxes) == 0:
		return nil, r, nil
	case had.ID != q.Of:
		return nil, nil, cluster.CodeConflict.Errorf("the secrets of %s were changed meanwhile: ask again", q.Name)
	case !c.ready(now):
		return nil, nil, awaitsHosts()
	case q.ID != q.Of && c.revoked(r.Artefact):
		return nil, nil, cluster.CodeConflict.Errorf("the user who signed the program of %s is revoked, so its workers "+
			"could not restart: run \"askback adopt %[1]s\" first, or upgrade it", q.Name)
	}
	if why := cmp.Or(c.hostWithoutKept(), c.hostWithoutKey(has), c.hostWithoutAnyKey(r, given)); why != "" {
		return nil, nil, cluster.CodeConflict.Errorf("the secrets of %s stay as they are: %s", q.Name, why)
	}
	if err := cmp.Or(keepsProgram(r), refuseExcess(has)); err != nil {
		return nil, nil, err
	}
	next := t.change()
	with := r.Deploy().WithSecrets(has)
	next.Sealed, next.Kept = with.Sealed, with.Kept
	next.Previous = retire(r.Previous, slices.Concat(given.Names(), q.Remove))
	return t.write(next, news(now, "%s", secretNews(q, given.Names()))), next, nil
}

// awaitsHosts is the refusal of a leader that does not know yet what its supervisors can do.
func awaitsHosts() error {
	return cluster.CodeUnavailable.Errorf("nimbus has just begun to lead, and waits for its supervisors")
}

func secretNews(q *cluster.SecretRequest, given []string) string {
	if q.ID == q.Of {
		return "its secrets are sealed for another key"
	}
	var all []string
	if len(given) > 0 {
		all = append(all, "new secrets: "+strings.Join(given, ", "))
	}
	if len(q.Remove) > 0 {
		all = append(all, "removed secrets: "+strings.Join(q.Remove, ", "))
	}
	return strings.Join(all, "; ")
}

// keepsProgram returns an error if a topology is over, or about to get another copy of its program.
func keepsProgram(r *cluster.Record) error {
	switch {
	case r.Status == cluster.Completed || r.Status == cluster.Killing:
		return cluster.CodeConflict.Errorf("%s: it starts no worker any more", statusSince(r))
	case r.Handover != nil && r.Handover.Next != nil && r.Handover.Next.Nonce != r.Nonce,
		r.Handover != nil && r.Handover.Next != nil && r.Handover.Step != cluster.Resuming:
		return busy(r)
	case r.Next() != nil:
		return cluster.CodeConflict.Errorf("%s is drained for another program: ask again when that runs", r.Spec.Name)
	}
	return nil
}

func refuseExcess(k cluster.Kept) error {
	if err := k.Check(); err != nil {
		return cluster.CodeConflict.Errorf("%v", err)
	}
	return nil
}

// retire returns a previous program, which may be nil, without its own values of some secrets.
func retire(p *cluster.Previous, names []string) *cluster.Previous {
	if p == nil {
		return nil
	}
	without := *p
	without.Deploy = p.WithSecrets(p.Secrets().Without(names))
	return &without
}

// inherit returns the next program of a topology with the secrets that it is to get. Those of a new program replace
// the job's. In a rollback the job's are the newer ones.
func (c *Core) inherit(now time.Time, r *cluster.Record, next cluster.Deploy, back bool) (cluster.Deploy, error) {
	had, brought := r.Secrets(), next.Secrets()
	all := brought.Over(had)
	if back {
		all, brought = had.Over(brought), brought.Without(had.Names())
	}
	if why := c.hostWithoutKey(brought); why != "" {
		return next, cluster.CodeConflict.Errorf("%s keeps its program: %s", r.Spec.Name, why)
	}
	with := next.WithSecrets(all)
	switch why := c.hostWithoutKept(); {
	case with.Kept != nil && !c.ready(now):
		return next, awaitsHosts()
	case why == "" || with.Kept == nil:
		return with, refuseExcess(all)
	case back:
		return next, cluster.CodeConflict.Errorf("the earlier program of %s cannot get the present secrets, since %s; "+
			"or give that program and its secrets to \"askback upgrade\"", r.Spec.Name, why)
	}
	return next, nil // as in that supervisor's release; Description.Keeps has told the user
}

// hostWithoutKept names a supervisor that would refuse a record that UsesKept; "" if there is none.
func (c *Core) hostWithoutKept() string {
	for _, name := range slices.Sorted(maps.Keys(c.hosts)) {
		if h := c.hosts[name]; c.up(h) && h.heartbeat != nil && !h.heartbeat.Keeps {
			return "supervisor " + name + " has yet to be started with this release"
		}
	}
	return ""
}

// hostWithoutKey names a supervisor that has keys and cannot open one of the boxes; "" if there is none.
func (c *Core) hostWithoutKey(k cluster.Kept) string {
	for _, name := range slices.Sorted(maps.Keys(c.hosts)) {
		h := c.hosts[name]
		if !c.up(h) || h.heartbeat == nil || len(h.heartbeat.SecretsKeys) == 0 {
			continue
		}
		for _, b := range k.Boxes {
			if b.Sealed.For != "" && !slices.Contains(h.heartbeat.SecretsKeys, b.Sealed.For) {
				return "supervisor " + name + " cannot open " + strings.Join(b.Sealed.Names, ", ") + ": its secrets.seed " +
					"lacks the key of the secrets.pub that was used; copy the present files of the keys' directory"
			}
		}
	}
	return ""
}

// hostWithoutAnyKey names a supervisor of a topology's workers that opens no secrets, if some are given; else "".
func (c *Core) hostWithoutAnyKey(r *cluster.Record, given cluster.Kept) string {
	if !slices.ContainsFunc(given.Boxes, func(b cluster.Box) bool { return b.Sealed.For != "" }) {
		return ""
	}
	for _, p := range r.Placement {
		if h := c.hosts[p.Supervisor]; h != nil && c.up(h) && h.heartbeat != nil && len(h.heartbeat.SecretsKeys) == 0 {
			return "supervisor " + p.Supervisor + " has no --secrets-key to open them"
		}
	}
	return ""
}
