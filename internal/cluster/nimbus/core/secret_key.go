package core

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/askback/askback/internal/cluster"
)

// lacksKey returns why a supervisor that has keys, and all of some tags, cannot open one of the boxes; "" if each can.
func (c *Core) lacksKey(k cluster.Kept, tags []string) string {
	for _, b := range k.Boxes {
		able, unable := c.openers(b.Sealed.For, tags)
		names := strings.Join(b.Sealed.Names, ", ")
		switch {
		case b.Sealed.For == "" || len(unable) == 0:
		case len(able) > 0:
			return fmt.Sprintf("supervisor %s cannot open %s, and %s can: copy the present secrets.seed there",
				unable[0], names, able[0])
		default:
			return "no supervisor can open " + names + ": use the present secrets.pub, " +
				"or copy the present secrets.seed to the supervisors"
		}
	}
	return ""
}

// openers divides the supervisors that have keys, and all of some tags, by whether they have one key.
func (c *Core) openers(key string, tags []string) (able, unable []string) {
	for _, name := range slices.Sorted(maps.Keys(c.hosts)) {
		h := c.hosts[name]
		lacks := func(tag string) bool { return !slices.Contains(h.Tags, tag) }
		switch {
		case !c.up(h) || h.heartbeat == nil || len(h.heartbeat.SecretsKeys) == 0:
		case h.Drained || slices.ContainsFunc(tags, lacks):
		case slices.Contains(h.heartbeat.SecretsKeys, key):
			able = append(able, name)
		default:
			unable = append(unable, name)
		}
	}
	return able, unable
}

// checkKeys refuses a new topology whose secrets would keep a worker from its start.
func (c *Core) checkKeys(q *cluster.SubmitRequest) error {
	if why := c.lacksKey(cluster.Deploy{Sealed: q.Sealed}.Secrets(), q.Tags); why != "" && !q.Resume {
		return cluster.CodeConflict.Errorf("%s", why)
	}
	return nil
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
