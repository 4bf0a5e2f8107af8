package format_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
)

type jsonOrder struct {
	ID       int64     `json:"id"`
	Shop     string    `json:"shop"`
	Customer string    `json:"customer"`
	Product  string    `json:"product"`
	Amount   float64   `json:"amount"`
	Time     time.Time `json:"time"`
}

var jsonOrderRecord = []byte(`{"id":912345678,"shop":"shop-0417","customer":"3f2b8c1e-7a4d-4e0b-9c55-0d1e2f3a4b5c",` +
	`"product":"Espresso machine, stainless steel","amount":249.95,"time":"2026-03-04T05:06:07.123Z"}`)

func BenchmarkJSON(b *testing.B) {
	ctx, v := b.Context(), new(jsonOrder)
	run := func(name string, f func() error) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := f(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	lax := must.Get(format.JSON[jsonOrder]().NewDecoder())
	strict := must.Get(format.JSON[jsonOrder](format.JSONKnownFields()).NewDecoder())
	run("decode", func() error { return lax.Decode(ctx, jsonOrderRecord, v) })
	run("decode-known-fields", func() error { return strict.Decode(ctx, jsonOrderRecord, v) })
	run("decode-standard", func() error { return json.Unmarshal(jsonOrderRecord, v) })
	var out []byte
	encoder := must.Get(format.JSON[jsonOrder]().NewEncoder())
	run("encode", func() (err error) { out, err = encoder.Append(ctx, out[:0], v); return err })
	run("encode-standard", func() (err error) { out, err = json.Marshal(v); return err })
	var object map[string]any
	must.Do(b, json.Unmarshal(jsonOrderRecord, &object))
	untyped := must.Get(format.JSON[map[string]any]().NewEncoder())
	run("encode-untyped", func() (err error) {
		out, err = untyped.Append(ctx, out[:0], &object)
		return err
	})
}

// A jsonCart is no plain record, for its maps, and for the escapes in its strings.
type jsonCart struct {
	ID       int64 `json:"id"`
	Customer struct {
		Name    string            `json:"name"`
		Address map[string]string `json:"address"`
	} `json:"customer"`
	Items []struct {
		SKU      string   `json:"sku"`
		Quantity int      `json:"quantity"`
		Price    float64  `json:"price"`
		Tags     []string `json:"tags,omitempty"`
	} `json:"items"`
	Note *string   `json:"note"`
	Time time.Time `json:"time"`
}

var jsonCartRecord = []byte(`{"id":912345678,"customer":{"name":"Zoë Miller","address":{"city":"Leeds",` +
	`"street":"12 Park Row","zip":"LS1 5HD"}},"items":[{"sku":"A-1001","quantity":2,"price":249.95,` +
	`"tags":["kitchen","steel"]},{"sku":"B-77","quantity":1,"price":12.5},{"sku":"C-3","quantity":12,` +
	`"price":0.99,"tags":["sale"]}],"note":"Ring \"twice\"\n","time":"2026-03-04T05:06:07.123Z"}`)

func BenchmarkJSONNested(b *testing.B) {
	b.Run("struct", benchmarkJSONAs[jsonCart])
	b.Run("untyped", benchmarkJSONAs[map[string]any])
}

func benchmarkJSONAs[T any](b *testing.B) {
	decoder := must.Get(format.JSON[T]().NewDecoder())
	encoder := must.Get(format.JSON[T]().NewEncoder())
	var v, zero T
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			v = zero
			if err := decoder.Decode(b.Context(), jsonCartRecord, &v); err != nil {
				b.Fatal(err)
			}
		}
	})
	must.Do(b, json.Unmarshal(jsonCartRecord, &v))
	b.Run("encode", func(b *testing.B) {
		b.ReportAllocs()
		var out []byte
		var err error
		for b.Loop() {
			if out, err = encoder.Append(b.Context(), out[:0], &v); err != nil {
				b.Fatal(err)
			}
		}
	})
}
