//go:build unix

package kafkatest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/internal/testkit/kafkatest/broker"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// JavaCommitted is Committed by Kafka's own consumer, for a system test. The records are in the order
// of topic name, partition and offset. Each call starts a JVM, so ask for many topics at once.
func (b *Broker) JavaCommitted(topics ...string) (records []*kgo.Record) {
	b.t.Helper()
	addr := b.Addr
	if p, real := b.server.(*process); real {
		addr = p.Addr()
	}
	number := func(word string) int64 {
		n, err := strconv.ParseInt(word, 10, 64)
		must.Do(b.t, err)
		return n
	}
	raw := func(word string) []byte {
		if word == "-" {
			return nil
		}
		data, err := hex.DecodeString(word[1:])
		must.Do(b.t, err)
		return data
	}
	for line := range strings.Lines(java(b.t, nil, append([]string{"consume", addr}, topics...)...)) {
		w := strings.Fields(line)
		r := &kgo.Record{
			Topic: w[0], Partition: int32(number(w[1])), Offset: number(w[2]), Timestamp: time.UnixMilli(number(w[3])),
			Key: raw(w[4]), Value: raw(w[5]),
		}
		for h := range slices.Chunk(w[6:], 2) {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(raw(h[0])), Value: raw(h[1])})
		}
		records = append(records, r)
	}
	slices.SortStableFunc(records, func(a, b *kgo.Record) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return records
}

// JavaPartitions returns for each key the partition that Java's producer chooses, of so many.
func JavaPartitions(t testing.TB, partitions int, keys ...[]byte) (chosen []int32) {
	t.Helper()
	var input []byte
	for _, key := range keys {
		input = fmt.Appendf(input, "%x\n", key)
	}
	for word := range strings.FieldsSeq(java(t, input, "partition", strconv.Itoa(partitions))) {
		n, err := strconv.ParseInt(word, 10, 32)
		must.Do(t, err)
		chosen = append(chosen, int32(n))
	}
	return chosen
}

// java runs Tool.java, and returns what it prints.
func java(t testing.TB, input []byte, args ...string) string {
	t.Helper()
	suite.Uses(t, "Java")
	ctx, cancel := context.WithTimeout(context.Background(), 3*patience)
	defer cancel()
	cmd, err := broker.Tool(ctx, args...)
	started(t, err)
	var said bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &said
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("kafkatest: java %s: %v\n%s", args[0], err, &said)
	}
	return string(out)
}
