package bench

import (
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// Names in the job.
const (
	lifeJob   = "life"
	countStep = "count"
)

// The versions that results carry. After the upgrade the keyed step writes 2, and the added step adds 1.
const (
	firstVersion    = 1
	upgradedVersion = 3
)

type result struct{ Key, Count, Version int64 }

// life returns the topology that counts the keys of the observer. Life.java is Flink's.
func (j job) life() topology.Topology {
	t := stream.New(lifeJob)
	keys := stream.From(t, "keys", fromObserver(j.Server))
	count := (*counter).first
	if j.Upgraded {
		count = (*counter).second
	}
	if j.Cost > 0 {
		count = func(c *counter, ctx *stream.Context, key int64, out func(result)) error {
			time.Sleep(j.Cost)
			return c.first(ctx, key, out)
		}
	}
	keyed := stream.KeyBy(keys, func(key int64) int64 { return key })
	results := stream.Process(countStep, func() *counter { return new(counter) }, stream.OnKeyed(keyed, count)).Parallel(2)
	if j.Upgraded {
		results = stream.Map(results, "mark", func(r result) result { r.Version++; return r })
	}
	stream.To(results.Global(), "results", toObserver(j.Server, 0, func(r result) triple {
		return triple{uint32(r.Key), uint32(r.Count), uint32(r.Version)}
	}))
	return t
}

type counter struct{ counts *stream.State[int64, int64] }

// Open opens the state.
func (c *counter) Open(ctx *stream.Context) (err error) {
	c.counts, err = stream.OpenState[int64, int64](ctx, "counts")
	return err
}

func (c *counter) first(_ *stream.Context, key int64, out func(result)) error {
	n := c.counts.At(key)
	*n++
	out(result{key, *n, firstVersion})
	return nil
}

func (c *counter) second(_ *stream.Context, key int64, out func(result)) error {
	n := c.counts.At(key)
	*n++
	out(result{key, *n, upgradedVersion - 1})
	return nil
}
