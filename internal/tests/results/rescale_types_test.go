package results

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/stream"
)

// A version is one of the types that a program has had for the same values.
type version[T any] interface {
	of(key string, at time.Time, n int64) T
	parts() (key string, at time.Time, n int64)
}

// These are stored flat.
type (
	flat1 struct {
		Key string
		At  int64
		In  struct{ N, Extra int32 }
	}
	flatLess struct { // without Extra, and with a wider N
		In  struct{ N int64 }
		At  int64
		Key string
		New bool
	}
	flatText struct {
		Key, N string
		At     int64
	}
)

// These are stored by the codec.
type (
	timed1 struct {
		Key string
		At  time.Time
		In  *struct{ N, Extra int32 }
	}
	timedLess struct {
		In  *struct{ N int64 }
		At  time.Time
		Key string
		New bool
	}
)

func (flat1) of(key string, at time.Time, n int64) flat1 {
	return flat1{key, at.UnixNano(), struct{ N, Extra int32 }{int32(n), 7}}
}
func (flatLess) of(key string, at time.Time, n int64) flatLess {
	return flatLess{struct{ N int64 }{n}, at.UnixNano(), key, false}
}
func (flatText) of(key string, at time.Time, n int64) flatText {
	return flatText{key, strings.Repeat("x", int(n)), at.UnixNano()}
}
func (timed1) of(key string, at time.Time, n int64) timed1 {
	return timed1{key, at, &struct{ N, Extra int32 }{int32(n), 7}}
}
func (timedLess) of(key string, at time.Time, n int64) timedLess {
	return timedLess{&struct{ N int64 }{n}, at, key, false}
}

func (v flat1) parts() (string, time.Time, int64)    { return v.Key, time.Unix(0, v.At), int64(v.In.N) }
func (v flatLess) parts() (string, time.Time, int64) { return v.Key, time.Unix(0, v.At), v.In.N }
func (v flatText) parts() (string, time.Time, int64) {
	return v.Key, time.Unix(0, v.At), int64(len(v.N))
}
func (v timed1) parts() (string, time.Time, int64)    { return v.Key, v.At, int64(v.In.N) }
func (v timedLess) parts() (string, time.Time, int64) { return v.Key, v.At, v.In.N }

// holders returns programs with each kind of step that keeps values of a type. Their results do not depend on it.
func holders[T version[T]]() map[string]func(*job) {
	var zero T
	key := func(v T) string { k, _, _ := v.parts(); return k }
	when := func(v T) time.Time { _, at, _ := v.parts(); return at }
	n := func(v T) int64 { _, _, n := v.parts(); return n }
	in := func(j *job, i int) stream.Keyed[string, T] {
		values := stream.Map(j.source(i), fmt.Sprint("typed", i), func(e timedEvent) T { return zero.of(e.Key, e.At, e.N) })
		return stream.KeyBy(values.TimeBy(when), key)
	}
	add := func(a, b T) T { return zero.of(key(a), began, (n(a)+n(b))%1000) }
	numbers := func(j *job, s stream.Stream[stream.Entry[string, T]]) {
		collect(j, "result", stream.Map(s.Parallel(j.tasks), "n", func(e stream.Entry[string, T]) string { return fmt.Sprint(e.Key, n(e.Value)) }))
	}
	sum := stream.Collect(func(all []T) (sum int64) {
		for _, v := range all {
			sum += n(v)
		}
		return sum
	})
	return map[string]func(*job){
		"reduce":   func(j *job) { numbers(j, stream.Reduce(in(j, 0), "step", add)) },
		"combined": func(j *job) { numbers(j, stream.Reduce(in(j, 0).Combine(), "step", add)) },
		"expiring": func(j *job) { numbers(j, stream.Reduce(in(j, 0).ExpireAfter(2*time.Second), "step", add)) },
		"aggregate": func(j *job) {
			numbers(j, stream.Aggregate(in(j, 0), "step", func(first *T, v T) {
				if fmt.Sprint(*first) == fmt.Sprint(zero) {
					*first = v
				}
			}))
		},
		"windows": func(j *job) {
			both := stream.Both(sum, stream.First[T](), func(sum int64, first T) int64 { return sum + n(first) })
			rescaleStep(j, stream.AggregateWindow(stream.Window(in(j, 0), stream.Hopping(10*time.Second, 4*time.Second)).DropLate(), "step", both))
		},
		"sessions": func(j *job) {
			rescaleStep(j, stream.AggregateWindow(stream.Window(in(j, 0), stream.Sessions(time.Second)).DropLate(), "step", sum))
		},
		"count windows": func(j *job) { rescaleStep(j, stream.AggregateLast(in(j, 0), "step", 6, 4, sum)) },
		"over": func(j *job) {
			results := stream.AggregateOver(in(j, 0), "step", 8*time.Second, sum).DropLate().Parallel(j.tasks)
			aggregate := func(a stream.Aggregated[T, int64]) int64 { return a.Aggregate }
			collect(j, "result", stream.Map(results, "n", aggregate))
		},
		"sort": func(j *job) {
			collect(j, "result", stream.Map(in(j, 0).Sort("step").DropLate().Parallel(j.tasks), "n", n))
		},
		"join": func(j *job) {
			pairs := stream.Join(in(j, 0), j.keyed(1), stream.Between(-time.Second, 2*time.Second)).DropLate().Inner("step").Parallel(j.tasks)
			collect(j, "result", stream.Map(pairs, "n", func(p stream.Pair[T, timedEvent]) string { return fmt.Sprint(n(p.Left), p.Right.N) }))
		},
		"process": keeps(func(c *stream.Context) (func(timedEvent) any, error) {
			s, err := stream.OpenState[string, T](c, "last")
			return func(e timedEvent) (last any) {
				if v, ok := s.Get(e.Key); ok {
					last = n(v)
				}
				s.Put(e.Key, zero.of(e.Key, e.At, e.N))
				return last
			}, err
		}),
	}
}

func converting[Old version[Old], New version[New]](declare func(*job), err error) func(*job) {
	return func(j *job) {
		declare(j)
		stream.Convert(j.top, "step", func(old Old) (v New, _ error) { return v.of(old.parts()), err })
	}
}

func TestChangedTypes(t *testing.T) {
	t.Run("flat", changedTypes[flat1, flatLess])
	t.Run("codec", changedTypes[timed1, timedLess])
}

func changedTypes[Old version[Old], Less version[Less]](t *testing.T) {
	for name, before := range holders[Old]() {
		t.Run(name, func(t *testing.T) {
			want, less, text := uninterrupted(t, before, 0), holders[Less]()[name], holders[flatText]()[name]
			field := "step.In.Extra"
			if name == "process" {
				field = "step.last.In.Extra"
			}
			for _, c := range []struct {
				change
				has []string // in the plan, or in the error
			}{
				{change{after: less}, []string{"refused step field In.Extra", "--drop-state " + field}},
				{change{after: less, flags: "drop:" + field}, []string{"dropped step field In.Extra", "added step field New", "converted step field In.N"}},
				{change{after: less, flags: "drop:step.In.Extra", tasks: [2]int{2, 3}}, []string{"rescaled step"}},
				{change{after: less, flags: "drop:step.In.Extra drop:step.Key"}, []string{`refused step --drop-state step.Key: nothing of the name "Key" would be lost`}},
				{change{after: text}, []string{"refused step field In", "stream.Convert"}},
				{change{after: converting[Old, flatText](text, nil)}, []string{fmt.Sprintf("converted step %T -> results.flatText", *new(Old))}},
				{change{after: converting[Old, flatText](text, errors.New("too old"))}, []string{`step "step"`, "to results.flatText: too old"}},
				{change{before: text, after: converting[Old, flatText](text, errors.New("applied again"))}, nil},
			} {
				if c.before == nil {
					c.before = before
				}
				if name == "combined" && slices.Contains(c.has, `step "step"`) { // it holds all values
					c.has[0] = `step "step-combine"`
				}
				plan, results, err := c.run(t)
				told := fmt.Sprint(plan, "\n", err)
				if slices.ContainsFunc(c.has, func(part string) bool { return !strings.Contains(told, part) }) || c.has == nil && told != "\n<nil>" {
					t.Errorf("%s\nwant %q", told, c.has)
				} else if !strings.Contains(fmt.Sprint(c.has), "refused") && !strings.Contains(fmt.Sprint(c.has), "too old") {
					rescaleSame(t, results, want)
				}
			}
		})
	}
}

func TestConversionsThatAreRefused(t *testing.T) {
	type cents int64
	toCents := func(n int64) (cents, error) { return cents(100 * n), nil }
	plan, _, _ := change{before: sums(func(*int64, timedEvent) {}), after: func(j *job) {
		sums(func(*cents, timedEvent) {})(j)
		stream.Convert(j.top, "step", toCents)
	}}.run(t)
	if !strings.Contains(plan, "refused step stream.Convert cannot tell int64 from results.cents") {
		t.Errorf("types that are stored alike:\n%s", plan)
	}
	for want, declare := range map[string]func(*stream.Topology){
		"no step of that name": func(top *stream.Topology) { stream.Convert(top, "result", toCents) },
		"function is nil":      func(top *stream.Topology) { stream.Convert[int, string](top, "step", nil) },
		"to the same type":     func(top *stream.Topology) { stream.Convert(top, "step", func(n int) (int, error) { return n, nil }) },
		"declared twice":       func(top *stream.Topology) { stream.Convert(top, "step", toCents); stream.Convert(top, "step", toCents) },
	} {
		j := newJob(1, false)
		j.top, j.tasks = stream.New("refused"), 1
		count("step", nil)(j)
		declare(j.top)
		if _, err := j.top.Builder().Build(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want an error with %q", err, want)
		}
	}
}

// A document has no fixed type.
type document map[string]any

func (document) of(key string, at time.Time, n int64) document {
	return document{"key": key, "in": []any{at, n}}
}

func (v document) parts() (string, time.Time, int64) {
	in := v["in"].([]any)
	return v["key"].(string), in[0].(time.Time), in[1].(int64)
}

func TestDocumentsAreRescaled(t *testing.T) {
	for name, declare := range holders[document]() {
		t.Run(name, func(t *testing.T) {
			c := change{before: declare, after: declare, tasks: [2]int{2, 3}}
			_, results, err := c.run(t)
			if err != nil {
				t.Fatal(err)
			}
			rescaleSame(t, results, uninterrupted(t, declare, 0))
		})
	}
}
