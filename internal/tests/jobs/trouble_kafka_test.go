package jobs

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A kafkaJob counts the sales that it reads from a fake Kafka.
type kafkaJob struct {
	*job
	*kafkatest.Broker
}

func newKafkaJob(t *testing.T) kafkaJob {
	return kafkaJob{newJob(t), kafkatest.Fake(t, kafkatest.Options{})}
}

func (j kafkaJob) topics(names ...string) *kafka.Topics[sale] {
	return kafka.Source(kafka.Config{Brokers: []string{j.Addr}}, format.JSON[sale](), names...)
}

// sell writes a sale of a shop to each of the first partitions of a topic.
func (j kafkaJob) sell(shop, topic string, partitions int32) {
	var records []*kgo.Record
	for p := range partitions {
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: fmt.Appendf(nil, `{"Shop":%q}`, shop)})
	}
	j.Produce(records...)
}

// counts returns a program that may stop when it has written so many lines.
func (j kafkaJob) counts(in *kafka.Topics[sale], lines int) *stream.Topology {
	top := counting(j.job, fadingInput{source: func() stream.Source[sale] { return in }})
	j.until = func() bool { return j.written() >= lines }
	return top
}

func TestRestoreOfATopicWithFewerPartitions(t *testing.T) {
	t.Parallel()
	j, log := newKafkaJob(t), new(runLog)
	j.Create("in", 2)
	j.sell("a", "in", 2)
	j.must(j.counts(j.topics("in"), 2))
	j.Delete("in")
	j.Create("in", 1)
	j.sell("a", "in", 1)
	j.must(j.counts(j.topics("in"), 1), askback.WithRestore(), log.option())
	log.has(t, "partition in/1: topic in was recreated", "it ends")
	j.want("a 3")

	j.Grow("in", 2)
	j.Produce(&kgo.Record{Topic: "in", Partition: 1, Value: []byte(`{"Shop":"a"}`)})
	j.must(j.counts(j.topics("in"), 1))
	j.want("a 4")
}

func TestRestoreForgetsADeletedTopicOfMatching(t *testing.T) {
	t.Parallel()
	j, log := newKafkaJob(t), new(runLog)
	for _, topic := range []string{"in1", "in2"} {
		j.Create(topic, 1)
		j.sell("a", topic, 1)
	}
	j.must(j.counts(j.topics().Matching("in."), 2))
	j.Delete("in2")
	j.sell("a", "in1", 1)
	j.must(j.counts(j.topics().Matching("in."), 1), askback.WithRestore(), log.option())
	log.has(t, "partition in2/0: the topic was deleted")
	j.want("a 3")

	j.Create("in2", 1) // a job that had kept the old position would fail now
	j.sell("a", "in2", 1)
	j.must(j.counts(j.topics().Matching("in."), 1))
	j.want("a 4")
}

func TestRestoreTellsOfARemovedTopic(t *testing.T) {
	t.Parallel()
	for _, fate := range []string{"deleted", "kept", "expired"} {
		t.Run(fate, func(t *testing.T) {
			t.Parallel()
			j, log := newKafkaJob(t), new(runLog)
			for _, topic := range []string{"a", "b"} {
				j.Create(topic, 1)
				j.sell(topic, topic, 1)
			}
			j.must(j.counts(j.topics("a", "b"), 2))
			j.sell("b", "b", 1)
			j.cutOff(j.counts(j.topics("a", "b"), 1), rarePoints)
			if fate == "deleted" {
				j.Delete("b")
			}
			j.sell("a", "a", 1)
			j.must(j.counts(j.topics("a"), 1), askback.WithRestore(), log.option())
			log.has(t, "LOSES input: partition b/0: the source no longer reads the topic, so all from offset 1 on")
			j.want("a 2")

			switch fate { // the topic is added back
			case "kept":
				j.must(j.counts(j.topics("a", "b"), 1))
				j.want("b 2")
			case "expired":
				must.Do(t, j.Fake.DeleteRecords("b", 0, 2))
				j.sell("b", "b", 1)
				j.must(j.counts(j.topics("a", "b"), 1), askback.WithRestore(), askback.WithRestore(), log.option())
				log.has(t, "partition b/0: offsets 1 to 1 were deleted")
				j.want("b 2")
			}
		})
	}
}

func TestRestoreAsksForAllPartitionsAtOnce(t *testing.T) {
	t.Parallel()
	const partitions = 100
	j, log := newKafkaJob(t), new(runLog)
	j.Create("in", partitions)
	j.sell("a", "in", partitions)
	j.must(j.counts(j.topics("in"), partitions))
	j.sell("a", "in", partitions-1)
	for p := range int32(partitions - 2) {
		must.Do(t, j.Fake.DeleteRecords("in", p, 2))
	}
	var requests atomic.Int64
	j.Fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		if key := kmsg.Key(req.Key()); key == kmsg.Metadata || key == kmsg.ListOffsets {
			requests.Add(1)
		}
		return nil, nil, false
	})
	j.must(j.counts(j.topics("in"), 1), askback.WithRestoreDryRun(), log.option())
	if n, lost := requests.Load(), log.times("offsets 1 to 1 were deleted"); n == 0 || n > partitions/2 || lost != partitions-2 {
		t.Errorf("%d requests have found %d losses", n, lost)
	}
	j.must(j.counts(j.topics("in"), 1), askback.WithRestore())
	j.want("a 101")
}

// A new leader may lack records that the job had read after its restore point.
func TestRestoreTellsOfANewLeader(t *testing.T) {
	t.Parallel()
	j, log := newKafkaJob(t), new(runLog)
	j.Create("in", 3)
	j.sell("a", "in", 2) // the position in the third has no epoch
	j.must(j.counts(j.topics("in"), 2))
	if j.must(j.counts(j.topics("in"), 1), askback.WithRestoreDryRun(), log.option()); log.times("LOSE") > 0 {
		t.Errorf("before an election:\n%s", &log.text)
	}
	for p := range int32(2) {
		must.Do(t, j.Fake.MoveTopicPartition("in", p+1, 0))
	}
	j.sell("a", "in", 1)
	j.must(j.counts(j.topics("in"), 1), askback.WithRestore(), log.option())
	log.has(t, "MAY LOSE input that it cannot list: any records after the restore point that a new leader has truncated", "epoch: 2, such as in/1")
	j.want("a 3")
}

func TestEditOfAKafkaOffset(t *testing.T) {
	t.Parallel()
	j := newKafkaJob(t)
	j.Create("in", 1)
	j.sell("a", "in", 1)
	j.must(j.counts(j.topics("in"), 1))
	file := j.parting()
	offset := func(value string) askback.StateEdit {
		return askback.StateEdit{Step: "in", Load: jsonEntries(`{"value":{"offset":` + value + `}}`)}
	}
	for _, value := range []string{"-1", "-2", "null", `"0"`} {
		err := askback.EditSavepoint(t.Context(), file, file+value, offset(value))
		if err == nil || !strings.Contains(err.Error(), "offset: want 0 or more") {
			t.Errorf("offset %s: %v", value, err)
		}
	}
	j.mustFail(j.counts(j.topics("in"), 1), `or "askback edit" or FromGroup has set that offset beyond the end`, j.edited(file, offset("50")))
	j.must(j.counts(j.topics("in"), 1), j.edited(file, offset("0")))
	j.want("a 2")
}

func TestAcceptLossOfAPartition(t *testing.T) {
	t.Parallel()
	j := newKafkaJob(t)
	j.Create("in", 2)
	j.sell("a", "in", 2)
	j.must(j.counts(j.topics("in"), 2))
	j.Delete("in")
	j.Create("in", 1)
	// Only the partition that is gone can fail: the other one is moved to the new topic.
	moved := j.edited(j.parting(), askback.StateEdit{Step: "in", Load: jsonEntries(`{"key":"in/0","value":{"offset":0,"topic":"AAAAAAAAAAAAAAAAAAAAAA"}}`)})
	j.mustFail(j.counts(j.topics("in"), 1), "to go on without partition in/1, which no longer exists, declare AcceptLoss", moved)
	j.sell("a", "in", 1)
	j.must(j.counts(j.topics("in").AcceptLoss(), 1), moved)
	j.want("a 3")
}
