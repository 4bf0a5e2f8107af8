package relation

import "github.com/askback/askback/internal/operator"

// A run that is killed can leave the first round of a generation in flight. The next run delivers
// it, though it lacks what came during the stop. Enrich must not take it for the round that it waits
// for. So sequencers note the generations that they begin in the memory of the run.

// An origin is the stamp of the first round of a generation, and the deploy that has closed it.
type origin struct {
	stamp  int64
	deploy uint64
}

func noteOrigin(x operator.Host, o origin) {
	if shared := x.Shared(); shared != nil {
		shared.Store(o, nil)
	}
}

// deployBehind returns the running deploy if it has begun the generation of a round, else noDeploy. It is logged.
// On a cluster the deploy changes only by a savepoint, which has no round of a derived table in flight.
func deployBehind(x operator.Host, round int64) uint64 {
	deploy, shared := x.Deploy(), x.Shared()
	if shared == nil {
		return x.Record(deploy)
	}
	for key := range shared.Range {
		o, is := key.(origin)
		if is && o.deploy == deploy && o.stamp <= round && generation(o.stamp) == generation(round) {
			return x.Record(deploy)
		}
	}
	return x.Record(noDeploy)
}
