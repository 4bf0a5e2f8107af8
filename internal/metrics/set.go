package metrics

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/status/activity"
)

// A collector is a function that collects the metrics of some sets.
type collector struct {
	sets    []describer
	collect func(to chan<- prometheus.Metric)
}

// A describer is a set of any kind.
type describer interface{ describe(chan<- *prometheus.Desc) }

// Describe implements prometheus.Collector.
func (c collector) Describe(to chan<- *prometheus.Desc) {
	for _, s := range c.sets {
		s.describe(to)
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) { c.collect(to) }

// A set is the metrics of one kind of thing, such as a task, with the labels that all of them have.
type set[T any] struct {
	labels  []string
	metrics []metric[T]
}

// A metric is one metric of a T.
type metric[T any] struct {
	name, help string
	kind       prometheus.ValueType
	label      string // one that only this metric has, or several separated by commas, or ""
	of         func(T, emit)
	latency    func(T) *activity.Latency // of a histogram, instead of of
	desc       *prometheus.Desc
}

// An emit takes one value, and the values of the metric's own labels.
type emit func(value float64, label ...string)

func newSet[T any](labels []string, metrics ...metric[T]) *set[T] {
	s := &set[T]{labels, metrics}
	for i := range s.metrics {
		m := &s.metrics[i]
		m.desc = prometheus.NewDesc(m.name, m.help, s.labelsOf(m), nil)
	}
	return s
}

func (s *set[T]) labelsOf(m *metric[T]) []string {
	if m.label == "" {
		return s.labels
	}
	return append(s.labels[:len(s.labels):len(s.labels)], strings.Split(m.label, ",")...)
}

func (s *set[T]) describe(to chan<- *prometheus.Desc) {
	for i := range s.metrics {
		to <- s.metrics[i].desc
	}
}

// collect sends the metrics of one thing. Labels are the values of the set's.
func (s *set[T]) collect(to chan<- prometheus.Metric, of T, labels ...string) {
	for i := range s.metrics {
		m := &s.metrics[i]
		if m.latency != nil {
			to <- histogram(m.desc, m.latency(of), labels)
			continue
		}
		m.of(of, func(value float64, label ...string) {
			to <- prometheus.MustNewConstMetric(m.desc, m.kind, value, append(labels[:len(labels):len(labels)], label...)...)
		})
	}
}

// histogram returns the sample of a latency, in seconds.
func histogram(desc *prometheus.Desc, l *activity.Latency, labels []string) prometheus.Metric {
	buckets, n := make(map[float64]uint64, len(activity.Bounds)), uint64(0)
	for i, bound := range activity.Bounds {
		n += l.Counts[i]
		buckets[bound.Seconds()] = n
	}
	return prometheus.MustNewConstHistogram(desc, n+l.Counts[len(activity.Bounds)], l.Sum.Seconds(), buckets, labels...)
}

type number interface {
	~int | ~int64 | ~uint32 | ~uint64 | ~float64
}

// counter returns a metric that only goes up, while its process lives.
func counter[T any, N number](name, help string, of func(T) N) metric[T] {
	return metric[T]{name: name, help: help, kind: prometheus.CounterValue, of: func(x T, emit emit) { emit(float64(of(x))) }}
}

// gauge returns a metric that goes up and down.
func gauge[T any, N number](name, help string, of func(T) N) metric[T] {
	return some(name, help, "", func(x T, emit emit) { emit(float64(of(x))) })
}

// optional returns a gauge that is left out while it has no value.
func optional[T any, N number](name, help string, of func(T) (value N, has bool)) metric[T] {
	return some(name, help, "", func(x T, emit emit) {
		if value, has := of(x); has {
			emit(float64(value))
		}
	})
}

// is returns a gauge that is 1 or 0.
func is[T any](name, help string, of func(T) bool) metric[T] {
	return some(name, help, "", func(x T, emit emit) {
		if of(x) {
			emit(1)
		} else {
			emit(0)
		}
	})
}

// some returns a gauge with any number of values, one for each value of its own labels.
func some[T any](name, help, label string, of func(T, emit)) metric[T] {
	return metric[T]{name: name, help: help, kind: prometheus.GaugeValue, label: label, of: of}
}

// timestamp returns a moment in seconds since 1970.
func timestamp(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
