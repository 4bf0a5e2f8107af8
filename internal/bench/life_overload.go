package bench

import (
	"time"

	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/savepoint"
)

const overloaded = "overloaded"

// rescaleOverloaded gives a third task to a slow step with an hour's backlog. It returns the time
// until the new tasks write results. The ledger fails the trial unless they continue the counts.
func (t *trial) rescaleOverloaded(opt lifeOptions) time.Duration {
	const keys, cost, tasks = 100, 2 * time.Millisecond, 2
	o := t.observeCounts(keys)
	results := func(more int64) {
		_, had := o.backlog()
		t.poll("results", time.Millisecond, patience, func() bool {
			_, has := o.backlog()
			return has >= had+more
		})
	}
	t.doing = "start"
	d := t.deploy(devLayout(2*opt.Workers), job{Kind: lifeJob, Server: o.address, Cost: cost}, client.Submission{Workers: opt.Workers})
	o.do(func() { o.in.offered = tasks * int64(time.Hour/cost) })
	results(keys)
	t.sleep(opt.Warmup)

	t.doing = "rescale"
	began := time.Now()
	_, err := d.client.Rescaled(t.ctx, lifeJob, map[string]int{countStep: tasks + 1}, savepoint.Choices{}, func() {}, func(string) {})
	t.check(err)
	results(1)
	took := time.Since(began)
	results(5 * keys)
	t.say("rescaled in %.0f ms", ms(took))
	return took
}
