package stream

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/meaning"
)

// tieStreams finds each table.Enrich whose stream and table come from one log, and has them meet in
// the order of their commits. That order is known only in the task that reads the log.
func (c *compiler) tieStreams() {
	enriches := slices.DeleteFunc(slices.Clone(c.t.nodes), func(n *node) bool {
		return n.state.Kind != meaning.TableEnrich || n.rounds == nil
	})
	for _, n := range enriches {
		c.checkLoaded(n)
		feed := n.sharedFeed()
		if feed == nil {
			continue
		}
		why := c.untied(n, feed)
		if why != "" {
			c.refuse(n, "its stream and its table come from source %q, and a value may miss a row that was "+
				"committed before it: %s", feed.sourceOfFeed().name, why)
		}
		settle(&n.table.Tied, why == "")
	}
	for _, n := range enriches {
		if !n.table.Tied {
			continue
		}
		present := slices.ContainsFunc(enriches, func(other *node) bool {
			return !other.table.Tied && other.rounds.current() == n.rounds.current()
		})
		feed := n.sharedFeed()
		if present {
			c.refuse(n, "after a stop its values may meet later rows than those of their commit, since another Enrich "+
				"waits for source %q to catch up. Give that one a source of its own", feed.sourceOfFeed().name)
		}
		tier, mayAccept := feed.sourceOfFeed().from.(operator.LooseTier)
		settle(&n.table.Loose, mayAccept && tier.AcceptsLoss())
		if !feed.table.Feed.Tied {
			feed.table.Feed.Tied = true
			feed.sourceOfFeed().from.(operator.Tier).Tie(present)
		}
	}
}

// checkLoaded refuses an Enrich whose table follows from one of Latest, which cannot tell when it is loaded.
func (c *compiler) checkLoaded(n *node) {
	for _, before := range upstream([]port{{edges: n.ports[1].edges}}, (*node).isBaseTable) {
		if before.isBaseTable() && !before.table.Inputs[0].Feed.Transactions {
			c.refuse(n, "table %q of Latest cannot tell when it is loaded, so values would miss their rows: "+
				"take Load, the table of a connector, or Transactions and From; "+
				"or join by event time with stream.Enrich",
				before.name)
		}
	}
}

func (n *node) isBaseTable() bool { return n.state.Kind == meaning.BaseTable }

// settle writes only what has changed, since a topology may be compiled again while it runs.
func settle(flag *bool, to bool) {
	if *flag != to {
		*flag = to
	}
}

// sourceOfFeed returns the step that a feed reads.
func (n *node) sourceOfFeed() *node { return n.ports[0].edges[0].from.node }

// sharedFeed returns the feed of an Enrich's table whose source is also one of its stream; nil if there is none.
func (n *node) sharedFeed() *node {
	before := upstream(n.ports[:1], func(n *node) bool { return n.state.Kind == meaning.Rounds })
	for _, feed := range n.rounds.current().feeds {
		_, ties := feed.sourceOfFeed().from.(operator.Tier)
		if ties && slices.Contains(before, feed.sourceOfFeed()) {
			return feed
		}
	}
	return nil
}

// untied returns why the stream of an Enrich cannot be tied to a feed, with the remedy; "" if it can.
func (c *compiler) untied(n, feed *node) string {
	reader, edges := c.of[feed.sourceOfFeed()], n.ports[0].edges
	switch {
	case len(n.rounds.current().feeds) > 1:
		others := slices.DeleteFunc(slices.Clone(n.rounds.current().feeds), func(f *node) bool { return f == feed })
		return fmt.Sprintf("some step joins a table of that source to one that comes from %q, so they share their rounds. "+
			"Read the stream and its table by a second source, whose tables meet no others", others[0].sourceOfFeed().name)
	case len(edges) > 1 || c.of[edges[0].from.node] != reader || c.of[feed] != reader:
		return "the stream passes other tasks first. Put only Map, Filter and FlatMap before this step"
	case reader.assigns():
		return "the source's task assigns event time. Put AssignTime behind this step, or declare it Isolate"
	}
	return ""
}
