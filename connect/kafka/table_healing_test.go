//go:build unix

package kafka_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

func TestTableHeals(t *testing.T) {
	t.Parallel()
	sideBySide(t, map[string]func(*testing.T, *kafkatest.Broker){
		"start": catchesUpAtEachStart, "bad record": waitsForGoodRecord, "drop": dropsAfterDeploy,
		"expired": keepsExpiredRows, "unread": missesUnreadRows, "patched": keepsLargeValues,
		"key": remembersPrimaryKey, "optional": remembersOptionalColumn, "resent": takesResentEvents, "state": findsRowByKey,
		"pointer": takesPointer, "less": losesField, "misfit": refusesMisfit, "policy": keepsRowsOfEarlierPolicy,
		"tombstones": keepsExpiredRowsAfterAbsence, "converted": convertsExpiredRows,
	}, func(t *testing.T, run func(*testing.T, *kafkatest.Broker)) {
		run(t, kafkatest.Fake(t, kafkatest.Options{}))
	})
}

// changeRows returns the table of a topic of Debezium, with its rows as texts.
func changeRows[T any](b *kafkatest.Broker, topic string,
	options ...kafka.TableOption) func(*stream.Topology) table.Table[string] {
	return func(top *stream.Topology) table.Table[string] {
		rows := kafka.Debezium(top, "rows", configOf(b), debezium.JSON[T](), topic, options...)
		return table.Map(rows, "show", func(row T) string { return strings.ReplaceAll(fmt.Sprint(row), " ", ",") })
	}
}

// putUpdate writes the update of the row with an id. Columns are the others, in JSON.
func putUpdate(b *kafkatest.Broker, topic string, id int, columns string) {
	putRows(b, topic, 0, fmt.Sprintf(`{"id":%d}=`, id)+described(`{"op":"u","after":{"id":%d,%s}}`, id, columns))
}

// described returns an event with a schema, which names the type of its columns of text.
func described(event string, args ...any) string {
	const texts = `{"field":"name","type":"string"},{"field":"notes","type":"string"},{"field":"city","type":"string"}`
	const schema = `{"fields":[{"field":"after","fields":[` + texts + `]}]}`
	return `{"schema":` + schema + `,"payload":` + fmt.Sprintf(event, args...) + "}"
}

// Customers sign up and order while the job is stopped.
func catchesUpAtEachStart(t *testing.T, b *kafkatest.Broker) {
	customers, orders := b.Topic(2, compact), b.Topic(1)
	r := newReading[string](t)
	var want []string
	for start := range 4 {
		if start == 2 { // so the last start recomputes nothing
			r.more = []askback.Option{askback.WithVersion("1")}
		}
		var rows []string
		for i := range 5000 { // more than one transaction of a table that has caught up
			rows = append(rows, fmt.Sprint(start, "-", i, "=name"))
		}
		b.Produce(rowRecords(customers, start%2, rows...)...)
		last := fmt.Sprint(start, "-4999")
		putTexts(b, orders, 0, last)
		want = append(want, last+" true")
		r.run(func(top *stream.Topology) stream.Stream[string] {
			known := kafka.Table(top, "rows", configOf(b), format.Text(), customers)
			in := stream.From(top, "orders", textsOf(b, orders))
			pairs := table.Enrich(in, known, func(id string) string { return id }, kafka.KeyOf).Left("pairs")
			return stream.Map(pairs, "show", func(p table.Pair[string, textRow]) string {
				return fmt.Sprint(p.Left, " ", p.HasRight)
			})
		}).has(want...)
		r.stop()
	}
}

func waitsForGoodRecord(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, compact)
	putRows(b, topic, 0, "a=x", "a=1", "b=1")
	rows := shownRows(b, format.JSON[int](), topic)
	w := newWatched(t).of(rows).becomes("a=1 b=1")
	putRows(b, topic, 0, "secret=x", "a=y", "b=2", "a")
	w.shows(topic+"/0@3", "key secret")
	if public := withhold.Text(w.problems()); strings.Contains(public, "secret") {
		t.Errorf("all users see %q", public)
	}
	w.stop()
	w.of(rows).shows(topic + "/0@3")
	putRows(b, topic, 0, "secret=3")
	w.was("a=1 b=1", "b=2 secret=3")
}

func dropsAfterDeploy(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	putRows(b, topic, 0, "a=1", "a=x", "b=2")
	w := newWatched(t).of(shownRows(b, format.JSON[int](), topic))
	w.shows(topic + "/0@1")
	w.stop()
	w.of(shownRows(b, format.JSON[int](), topic, kafka.DropUndecodable)).was("a=1 b=2")
}

type (
	person struct {
		ID   int
		Name string
	}
	personWithCity struct {
		ID   int
		Name string
		City string `debezium:"optional"`
	}
)

const unchanged = `"name":"__debezium_unavailable_value"`

// Retention has deleted events that the job has read. What is left gives the new field, also after a patch of a
// row that is gone.
func keepsExpiredRows(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, "cleanup.policy=delete")
	putUpdate(b, topic, 1, `"name":"a"`)
	putUpdate(b, topic, 4, `"name":"d"`)
	putUpdate(b, topic, 4, unchanged)
	putRows(b, topic, 0, `{"id":4}`)
	putUpdate(b, topic, 2, `"name":"b","city":"x"`)
	w := newWatched(t).of(changeRows[person](b, topic)).becomes("{1,a} {2,b}")
	w.stop()
	deleteBefore(t, b, topic, 0, 2)
	putUpdate(b, topic, 3, `"name":"c","city":"y"`)
	w.of(changeRows[personWithCity](b, topic)).fails("gains a field", "kafka.AcceptLoss")
	w.of(changeRows[personWithCity](b, topic, kafka.AcceptLoss)).was("{1,a} {2,b}", "{1,a,} {2,b,x} {3,c,y}")
}

// expiring has a job read two rows of a type, and stop. Retention then deletes the first.
func expiring[T any](t *testing.T, b *kafkatest.Broker) (w watched, topic string) {
	topic = b.Topic(1, "cleanup.policy=delete")
	putUpdate(b, topic, 1, `"cents":0,"name":"a"`)
	putUpdate(b, topic, 2, `"cents":2,"name":"b"`)
	w = newWatched(t).of(changeRows[T](b, topic))
	w.until("it is loaded", func() bool { return len(w.rounds()) > 0 })
	w.stop()
	deleteBefore(t, b, topic, 0, 1)
	return w, topic
}

type nullableRow struct {
	ID    int
	Cents *int
}

func (r nullableRow) String() string { return fmt.Sprint(r.ID, "|", orNull(r.Cents, strconv.Itoa)) }

// The remedy for a NULL needs no flag, and neither does its rollback once the NULL is gone.
func takesPointer(t *testing.T, b *kafkatest.Broker) {
	w, topic := expiring[plainRow](t, b)
	putUpdate(b, topic, 3, `"cents":null`)
	w.of(changeRows[plainRow](b, topic)).shows(`table "rows"`, `key "3"`, "column cents", "make the field a pointer")
	w.stop()
	w.of(changeRows[nullableRow](b, topic)).becomes("1|0 2|2 3|-")
	w.stop()
	w.of(changeRows[plainRow](b, topic)).fails("Cents is nil", "keep the pointer")
	putUpdate(b, topic, 3, `"cents":3`)
	w.of(changeRows[nullableRow](b, topic)).becomes("1|0 2|2 3|3")
	w.stop()
	putUpdate(b, topic, 2, `"cents":4`)
	w.of(changeRows[plainRow](b, topic)).becomes("1|0 2|4 3|3")
}

// The remedy for a dropped column needs no flag.
func losesField(t *testing.T, b *kafkatest.Broker) {
	w, topic := expiring[plainRow](t, b)
	putUpdate(b, topic, 3, `"name":"c"`)
	w.of(changeRows[plainRow](b, topic)).shows("no column cents")
	w.stop()
	w.of(changeRows[struct{ ID int }](b, topic)).becomes("{1} {2} {3}")
}

// The topic may lack the values of a field that is renamed, or gets an unlike type. So they go only by the user's word.
func refusesMisfit(t *testing.T, b *kafkatest.Broker) {
	type (
		renamed struct {
			ID     int
			Amount int `db:"cents"`
		}
		textual struct {
			ID    int
			Cents string
		}
	)
	w, topic := expiring[plainRow](t, b)
	w.of(changeRows[renamed](b, topic)).fails("field Cents is gone")
	w.of(changeRows[textual](b, topic)).fails("--drop-state rows.Cents")
	w.more = []askback.Option{askback.WithDropState("rows.Cents")}
	w.of(changeRows[textual](b, topic)).becomes("{1,} {2,2}")
}

func convertsExpiredRows(t *testing.T, b *kafkatest.Broker) {
	type textual struct {
		ID    int
		Cents string
	}
	w, topic := expiring[plainRow](t, b)
	w.of(func(top *stream.Topology) table.Table[string] {
		rows := changeRows[textual](b, topic)(top)
		stream.Convert(top, "rows", func(r plainRow) (textual, error) {
			return textual{r.ID, strconv.Itoa(r.Cents)}, nil
		})
		return rows
	}).becomes("{1,0} {2,2}")
}

// The topic is made a compacted one after retention has deleted a row.
func keepsRowsOfEarlierPolicy(t *testing.T, b *kafkatest.Broker) {
	w, topic := expiring[person](t, b)
	change := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}
	must.Get(b.Admin().AlterTopicConfigs(t.Context(), change, topic))
	w.of(changeRows[personWithCity](b, topic, kafka.AcceptLoss)).was("{1,a} {2,b}", "{1,a,} {2,b,}")
}

// The table may have missed tombstones, but another load would lose the row that retention has deleted.
func keepsExpiredRowsAfterAbsence(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, "cleanup.policy=compact,delete")
	putRows(b, topic, 0, "a=1", "b=1", "c=1")
	w := newWatched(t).topic(b, topic).becomes("a=1 b=1 c=1")
	w.stop()
	deleteBefore(t, b, topic, 0, 1)
	putRows(b, topic, 0, "d=1", "c=2", "c=3", "e=1")
	change := []kadm.AlterConfig{{Name: "delete.retention.ms", Value: new("1")}}
	must.Get(b.Admin().AlterTopicConfigs(t.Context(), change, topic))
	b.Fake.Compact()
	w.topic(b, topic).fails("may keep rows that were deleted", "kafka.AcceptLoss")
	w.topic(b, topic, kafka.AcceptLoss).becomes("a=1 b=1 c=3 d=1 e=1")
}

func missesUnreadRows(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, "cleanup.policy=delete")
	putUpdate(b, topic, 1, `"name":"a"`)
	w := newWatched(t).of(changeRows[person](b, topic)).becomes("{1,a}")
	w.stop()
	putUpdate(b, topic, 2, `"name":"b"`)
	putUpdate(b, topic, 3, `"name":"c"`)
	deleteBefore(t, b, topic, 0, 2)
	w.of(changeRows[person](b, topic)).fails("offsets 1 to 1 were deleted")
	w.of(changeRows[personWithCity](b, topic, kafka.AcceptLoss)).becomes("{1,a,} {3,c,}")
}

// Compaction has removed the one event with a large value.
func keepsLargeValues(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, compact)
	putUpdate(b, topic, 1, `"name":"a"`)
	putUpdate(b, topic, 1, unchanged+`,"city":"x"`)
	putUpdate(b, topic, 2, `"name":"b","city":"y"`)
	w := newWatched(t).of(changeRows[person](b, topic)).becomes("{1,a} {2,b}")
	w.stop()
	b.Fake.Compact()
	w.of(changeRows[personWithCity](b, topic, kafka.AcceptLoss)).becomes("{1,a,x} {2,b,y}")

	w = newWatched(t).of(changeRows[person](b, topic))
	w.shows("Name", "of a row that is not there")
	putUpdate(b, topic, 1, `"name":"c"`)
	w.was("{1,c} {2,b}")
}

func remembersPrimaryKey(t *testing.T, b *kafkatest.Broker) {
	topic, next := b.Topic(1), b.Topic(1)
	wider := `{"tenant":7,"id":1}=` + described(`{"op":"u","after":{"id":1,"tenant":7,"name":"b"}}`)
	putUpdate(b, topic, 1, `"name":"a","tenant":7`)
	w := newWatched(t).of(changeRows[person](b, topic, kafka.DropUndecodable)).becomes("{1,a}")
	w.stop()
	putRows(b, topic, 0, wider)
	w.of(changeRows[person](b, topic, kafka.DropUndecodable)).shows("primary key [id tenant]", "new topic")
	w.stop()
	putRows(b, next, 0, wider)
	w.of(changeRows[person](b, next, kafka.DropUndecodable)).was("{1,a}", "{1,b}")
}

func remembersOptionalColumn(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	putUpdate(b, topic, 1, `"name":"a","city":"x"`)
	w := newWatched(t).of(changeRows[personWithCity](b, topic)).becomes("{1,a,x}")
	w.stop()
	putUpdate(b, topic, 1, `"name":"a","town":"y"`)
	w.of(changeRows[personWithCity](b, topic)).shows("lacks column city")
	w.stop()
	type renamed struct {
		ID   int
		Name string
		City string `db:"town" debezium:"optional"`
	}
	w.of(changeRows[renamed](b, topic)).was("{1,a,x}", "{1,a,y}")
}

// Neither an event that Debezium sends again, nor one of another partition at the same time, follows a new column.
func takesResentEvents(t *testing.T, b *kafkatest.Broker) {
	topic, now := b.Topic(2), time.Now()
	put := func(partition int32, id, committed int, columns string) {
		value := []byte(described(`{"op":"c","source":{"ts_ms":%d},"after":{"id":%d,%s}}`, committed, id, columns))
		b.Produce(&kgo.Record{Topic: topic, Partition: partition, Timestamp: now, Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: value})
	}
	put(0, 1, 10, `"name":"a"`)
	put(1, 2, 20, `"name":"b"`)
	put(0, 3, 20, `"name":"c","city":"x"`)
	put(0, 1, 10, `"name":"a"`)
	newWatched(t).of(changeRows[personWithCity](b, topic)).was("{1,a,} {2,b,} {3,c,x}")
}

func findsRowByKey(t *testing.T, b *kafkatest.Broker) {
	for key, columns := range map[string]string{"7": `"id":7`, "7,north": `"zone":"north","id":7`, "a,b": `"id":"a,b"`} {
		topic := b.Topic(1)
		putRows(b, topic, 0, `{`+columns+`}=`+described(`{"op":"c","after":{"id":7,"name":"a"}}`))
		var job askback.Job
		w := newWatched(t)
		w.more = []askback.Option{askback.WithJob(&job)}
		w.of(changeRows[person](b, topic)).becomes("{7,a}")
		found := 0
		for _, err := range job.State(t.Context(), "rows", key) {
			must.Do(t, err)
			found++
		}
		if found != 1 {
			t.Errorf("key %s has %d entries, want 1", key, found)
		}
		_, _, err := askback.Values[string, person](&job, "rows").Get(t.Context(), key)
		if err == nil || !strings.Contains(err.Error(), "add a table.Serve") {
			t.Errorf("a typed read by a key of the connector's own form: %v", err)
		}
		w.stop()
	}
}

// Row 2 was deleted while Debezium had no slot.
func TestAnotherSnapshotFails(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1)
	putUpdate(b, topic, 1, `"name":"a"`)
	putUpdate(b, topic, 2, `"name":"b"`)
	w := newWatched(t).of(changeRows[person](b, topic)).becomes("{1,a} {2,b}")
	const source = `"source":{"snapshot":"true","ts_ms":7,"lsn":7}`
	putRows(b, topic, 0, `{"id":1}=`+described(`{"op":"r",%s,"after":{"id":1,"name":"c"}}`, source))
	w.fails("another snapshot", "new topic", "kafka.AcceptLoss")
	w.of(changeRows[person](b, topic, kafka.AcceptLoss)).becomes("{1,c} {2,b}")
}

// Without a schema, only the values of a key tell that its type has changed.
func TestKeyBecomesText(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	for key, finds := range map[string]bool{"1": true, "1970-01-02": false} {
		topic := b.Topic(1)
		putUpdate(b, topic, 1, `"name":"a"`)
		putRows(b, topic, 0, `{"id":"`+key+`"}=`+described(`{"op":"u","after":{"id":1,"name":"b"}}`))
		w := newWatched(t).of(changeRows[person](b, topic))
		if finds {
			w.was("{1,b}")
		} else {
			w.fails("another type", "new topic")
		}
	}
}
