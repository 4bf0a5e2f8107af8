package bench

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/bench/retail"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
)

// The kinds of the job that gets a trickle of orders.
const (
	trickleJob     = "trickle"
	trickleDiskJob = "trickle-disk"
)

// trickleRate is how many orders it gets in a second.
const trickleRate = 300

// trickle declares that job. Beside the sums by shop and minute, it keeps what each customer has spent.
func (j job) trickle(t *stream.Topology) {
	if j.Kind == trickleDiskJob {
		t.OnDisk(disk.New(64 << 20))
	}
	orders := stream.From(t, "orders", files.Follow(format.JSON[retail.Order](), j.Input)).Parallel(j.Parallel)
	stream.To(sum(orders), "out", files.Write(format.JSON[retail.Revenue](), filepath.Join(j.Output, "revenue")))
	customers := stream.KeyBy(orders, func(o retail.Order) string { return o.Customer })
	stream.Aggregate(customers, "spent", func(cents *int64, o retail.Order) { *cents += o.Cents })
}

// trickle returns the bytes that such a job writes for each byte of its input. It has a backlog first, which gives it
// the state of some minutes. Then orders come one at a time.
func (t ordersTrial) trickle(kind string) float64 {
	j := job{Kind: kind, Input: filepath.Join(t.dir, "in"), Output: filepath.Join(t.dir, "out")}
	t.check(cmp.Or(os.Mkdir(j.Input, 0o755), os.Mkdir(j.Output, 0o755)))
	t.check(retail.WriteOrders(j.Input, retail.MinRecords, t.Partitions))
	inputs := make([]*os.File, t.Partitions)
	for i := range inputs {
		f, err := os.OpenFile(filepath.Join(j.Input, fmt.Sprintf("orders-%d.jsonl", i)), os.O_WRONLY|os.O_APPEND, 0)
		t.check(err)
		defer f.Close()
		inputs[i] = f
	}
	orders := int(10 * t.Duration * trickleRate / time.Second)
	backlog, all := retail.NewTally(retail.MinRecords, true), retail.NewTally(retail.MinRecords+orders, true)
	c := t.launch(j)
	for !backlog.Complete() {
		t.collect(j.Output, func(line []byte) error { return cmp.Or(backlog.Add(line), all.Add(line)) })
		t.sleep(100 * time.Millisecond)
	}
	t.sleep(3 * time.Second) // for the snapshots of the backlog

	before, began, input := t.usage(c.request(usageRequest)), time.Now(), 0
	for n := range orders {
		t.sleep(time.Until(began.Add(time.Duration(n) * time.Second / trickleRate)))
		i := retail.MinRecords + n
		size, err := inputs[retail.ShopOf(i)%len(inputs)].Write(append(retail.AppendOrder(nil, i), '\n'))
		t.check(err)
		input += size
	}
	after := t.usage(c.request(usageRequest))
	for t.collect(j.Output, all.Add); !all.Complete(); t.collect(j.Output, all.Add) {
		t.sleep(100 * time.Millisecond)
	}
	t.expect(after.Written > 0, "this system does not report the writes of a process")
	t.say("CPU %.0f ms/s", ms(after.CPU-before.CPU)/(after.Wall-before.Wall).Seconds())
	return float64(after.Written-before.Written) / float64(input)
}
