package kafka

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/bolt"
)

func TestNoCommitBeforeTheClientListsItsPartitions(t *testing.T) {
	client, err := kgo.NewClient() // it connects only for a request
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	w := &txnWriter{client: client, listed: map[string]bool{"old": true}, batch: []kgo.Record{{Topic: "old"}}}
	if err := w.awaitListed(ctx); err != nil {
		t.Errorf("a topic that is listed: %v", err)
	}
	w.batch = append(w.batch, kgo.Record{Topic: "new"})
	if err := w.awaitListed(ctx); !bolt.IsOutage(err) {
		t.Errorf("a topic that is not listed: %v, want an outage", err)
	}
}

func TestOnlyAPositionBehindTheCommittedOneHangs(t *testing.T) {
	s := positionSearch{undecided: map[int64]*kgo.Record{7: {Offset: 2}}}
	if r := s.open(); r == nil {
		t.Error("the only position has no marker, and does not hang")
	}
	s.committed = &kgo.Record{Offset: 4}
	if r := s.open(); r != nil {
		t.Errorf("the position at %d hangs, although a later one is committed", r.Offset)
	}
	s.undecided[8], s.undecided[9] = &kgo.Record{Offset: 6}, &kgo.Record{Offset: 5}
	if r := s.open(); r == nil || r.Offset != 6 {
		t.Errorf("got %v, want the position at 6", r)
	}
}

// A client may repeat a request at once, and tell nothing of the first.
func TestNoCommitAfterAnUnansweredRequest(t *testing.T) {
	var watch endWatch
	err := watch.commit(t.Context(), func(context.Context, kgo.TransactionEndTry) error {
		watch.OnBrokerWrite(kgo.BrokerMetadata{}, kmsg.EndTxn.Int16(), 1, 0, 0, nil)
		watch.OnBrokerWrite(kgo.BrokerMetadata{}, kmsg.EndTxn.Int16(), 1, 0, 0, nil)
		watch.OnBrokerRead(kgo.BrokerMetadata{}, kmsg.EndTxn.Int16(), 1, 0, 0, nil)
		return nil
	})
	if !errors.Is(err, errUnanswered) {
		t.Errorf("got %v, want %v", err, errUnanswered)
	}
}

// A position has the newest topics, and a snapshot the others.
func TestRemembersManyTopics(t *testing.T) {
	var before, after targetWatch
	for i := range headerTargets + 2 {
		before.see(fmt.Sprint("topic-", i), topicID{1})
		before.write(fmt.Sprint("topic-", i))
		if i == 1 {
			after.Learn(before.Known())
		}
	}
	after.load(&kgo.Record{Headers: before.headers()})
	for topic, id := range map[string]byte{"topic-0": 2, "topic-1": 1, "topic-4097": 2} {
		after.see(topic, topicID{id})
		if err := after.compare(topic); (err != nil) != (id == 2) {
			t.Errorf("%s with id %d: %v", topic, id, err)
		}
	}
}
