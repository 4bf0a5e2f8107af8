package bench

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/savepoint"
)

// A lifeTrial is the life of one job.
type lifeTrial struct {
	*countObserver
	lifeOptions
	m *lifeRun
}

// A lifeSystem runs the job. A change returns when the system has no more to do for it.
type lifeSystem struct {
	upgrade, rescale func(*change)
	lookUp           func()
}

func (t lifeTrial) live() {
	m, start := t.m, t.inAskback
	if m.System == peers.Flink {
		start = t.inFlink
	}
	t.doing = "start"
	system := start()
	t.doing = "fill the state"
	t.fill(m.Keys)
	t.say("round %d: filled", m.Round)
	stop := t.pace(t.Rate, func(due int64) { t.in.offered = t.in.keys + due })
	defer stop()
	t.change("upgrade", &m.Upgrade, system.upgrade)
	t.change("rescale", &m.Rescale, system.rescale)
	t.rest()
	system.lookUp()
	stop()
	t.doing = "check the counts"
	t.sweep(upgradedVersion)
	t.say("all counts are right")
}

// steady lets the job run under load, and waits until it has caught up.
func (t lifeTrial) steady(d time.Duration) {
	t.sleep(d)
	t.catchUp(1)
}

func (t lifeTrial) change(name string, c *change, do func(*change)) {
	t.doing = name
	t.steady(t.Warmup)
	c.began = time.Now()
	do(c)
	t.catchUp(1)
	c.took = time.Since(c.began)
	t.catchUp(1) // ends the last gap
	gap, at := t.gap(c.began, c.began.Add(c.took))
	c.Took, c.Gap, c.GapAt = ms(c.took), ms(gap), ms(at.Sub(c.began))
	t.say("%s: a gap of %.0f ms, in %.0f ms", name, c.Gap, c.Took)
}

// rest measures the gaps without a change.
func (t lifeTrial) rest() {
	t.doing = "rest"
	t.steady(t.Warmup)
	m, began := t.m, time.Now()
	t.steady(max(m.Upgrade.took, m.Rescale.took))
	for _, c := range []*change{&m.Upgrade, &m.Rescale} {
		gap, _ := t.gap(began, began.Add(c.took))
		c.QuietGap = ms(gap)
	}
	t.say("no change: a gap of %.0f ms", max(m.Upgrade.QuietGap, m.Rescale.QuietGap))
}

// inFlink runs the job in a MiniCluster, which stays up from job to job. A request stops the job
// with a savepoint, and starts the next from that: upgraded or not, with so many tasks.
func (t lifeTrial) inFlink() lifeSystem {
	c := t.start(peers.LifeJob{Scratch: t.dir, Observer: t.address, Keys: t.m.Keys}.Command(t.ctx))
	const starts, warmKeys = 3, 200_000 // so that the JVM has compiled the code of a restart
	for i := 1; i <= starts; i++ {
		c.request(false, 2)
		t.fill(min(t.m.Keys, warmKeys) * i / starts)
	}
	return lifeSystem{
		upgrade: func(*change) { c.request(true, 2) },
		rescale: func(*change) { c.request(true, 3) },
		lookUp:  func() {},
	}
}

// inAskback runs the job on a cluster, by the calls that the commands make.
func (t lifeTrial) inAskback() lifeSystem {
	next := client.Submission{Name: lifeJob, Path: filepath.Join(t.dir, "upgraded"), Args: job{Kind: lifeJob, Server: t.address, Upgraded: true}.args()}
	program, err := os.ReadFile(t.self)
	t.check(err)
	t.check(os.WriteFile(next.Path, append(program, 0), 0o755)) // a cluster has to fetch it as any new one
	d := t.deploy(devLayout(2*t.Workers), job{Kind: lifeJob, Server: t.address}, client.Submission{Workers: t.Workers})
	return lifeSystem{
		upgrade: func(c *change) {
			plan, err := d.client.PlanUpgrade(t.ctx, next, savepoint.Choices{}, nil)
			t.check(err)
			t.check(plan.Blind)
			c.stage("uploading")
			done, err := d.client.Move(t.ctx, plan, c.stage)
			t.check(err)
			c.settle(d, done, 2)
		},
		rescale: func(c *change) {
			done, err := d.client.Rescaled(t.ctx, lifeJob, map[string]int{countStep: 3}, savepoint.Choices{}, func() {}, c.stage)
			t.check(err)
			c.settle(d, done, 3)
		},
		lookUp: func() { t.lookUp(d) },
	}
}

// settle waits until the new tasks have snapshots of their own.
func (c *change) settle(d *deployment, done *client.Outcome, tasks int) {
	c.Pause = ms(done.Pause)
	c.stage("taking the first snapshots")
	for r := done.Record; r.Start != nil; {
		d.sleep(50 * time.Millisecond)
		r = &d.describe().Record
		d.expect(r.Status == cluster.Active, "the job is %s: %s", r.Status, r.Reason)
	}
	const others = 2 // the source and the sink
	n := len(done.Record.Spec.Tasks())
	d.expect(n == tasks+others, "the job has %d tasks, want %d", n, tasks+others)
}

// lookUp looks up random keys in turn, and checks each count against the output before and after.
func (t lifeTrial) lookUp(d *deployment) {
	t.doing = "look up a key"
	state := d.client.State(lifeJob)
	var took []time.Duration
	found := map[int]uint32{}
	for range 1 + t.Lookups {
		key := rand.IntN(t.m.Keys)
		text, least, began := strconv.Itoa(key), t.count(key), time.Now()
		var count uint32
		for row, err := range inspect.Rows(t.ctx, state, inspect.Query{Step: countStep, Key: &text}) {
			t.check(err)
			t.check(json.Unmarshal(row.Value, &count))
		}
		took, found[key] = append(took, time.Since(began)), count
		t.expect(count >= least, "wrong result: key %d has the count %d, and the output had %d before", key, count, least)
		t.sleep(time.Millisecond)
	}
	t.catchUp(0)
	for key, count := range found {
		most := t.count(key)
		t.expect(count <= most, "wrong result: key %d has the count %d, and the output has only %d afterwards", key, count, most)
	}
	took = took[1:] // the first one has also asked where the step runs
	t.m.LookupP50, t.m.LookupP99 = ms(rig.Percentile(took, 50)), ms(rig.Percentile(took, 99))
	t.say("lookups: p50 %.2f ms, p99 %.2f ms", t.m.LookupP50, t.m.LookupP99)
}
