package sinktest_test

import (
	"reflect"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A method that the adapter lacked would turn a feature off without an error.
func TestBoltsHaveTheMethodsOfTheirWriters(t *testing.T) {
	for name, newBolt := range map[string]func() bolt.Bolt{
		"files":              files.Bolt("out"),
		"jetstream":          jetstream.Bolt(jetstream.SinkConfig{}, jetstream.Encoded),
		"postgres":           postgres.Bolt(postgres.Config{}),
		"postgres with Hold": postgres.Bolt(postgres.Config{Hold: true}),
	} {
		b := newBolt()
		writer := b.(bridge.Adapter).Writer()
		for m := range reflect.TypeOf(writer).Methods() {
			if _, has := reflect.TypeOf(b).MethodByName(m.Name); !has && m.Name != "Write" {
				t.Errorf("the bolt of %s lacks %s", name, m.Name)
			}
		}
		_, want := writer.(stream.Identifier)
		if _, got := b.(bolt.Identifier); got != want {
			t.Errorf("the bolt of %s is a bolt.Identifier: %t, want %t", name, got, want)
		}
	}
}

func TestSavepointNamesTheConnectorOfABolt(t *testing.T) {
	rows := operator.Rows{Name: "out", Made: files.Bolt("out")(), Sink: true}
	steps := must.Get(rows.Instance(bolttest.NewContext("out", 0, 1)).Describe())
	if got := steps[0].Connector; got != "files" {
		t.Errorf("the connector is %q, want files", got)
	}
}
