package keyed

import (
	"reflect"
	"time"
)

// A mark holds a weight in units of so many bytes.
const (
	weightUnit = 32
	mostWeight = 1<<(32-weightShift) - 1
)

// weight returns how many bytes the cell's value referred to when it was last weighed.
func (c *cell) weight() int64 { return int64(c.mark>>weightShift) * weightUnit }

func (h *cache) weigh(c *cell) {
	if h.m.memory.bytes || !c.has(isLive) {
		return
	}
	s := scale{pointers: 1024}
	units := min(mostWeight, (s.behind(reflect.NewAt(h.m.memory.value, c.value()).Elem())+weightUnit-1)/weightUnit)
	h.charge(units*weightUnit - c.weight())
	c.mark = c.mark&(1<<weightShift-1)&^unweighed | uint32(units)<<weightShift
}

// A scale estimates the memory that a value refers to. It looks at a sample of each slice and map,
// so that a long one takes no longer.
type scale struct {
	pointers int // how many more it follows: a type with its own encoding may have cycles
}

const weightSample = 8

func (s *scale) behind(v reflect.Value) (bytes int64) {
	switch v.Kind() {
	case reflect.String:
		return int64(v.Len())
	case reflect.Struct:
		for i := range v.NumField() {
			bytes += s.behind(v.Field(i))
		}
	case reflect.Array:
		return s.elements(v)
	case reflect.Slice:
		if s.follows(v) {
			return int64(v.Cap())*int64(v.Type().Elem().Size()) + s.elements(v)
		}
	case reflect.Map:
		if s.follows(v) {
			return s.entries(v)
		}
	case reflect.Pointer, reflect.Interface:
		if v.Type() != reflect.TypeFor[*time.Location]() && s.follows(v) { // times share their zones
			return int64(v.Elem().Type().Size()) + s.behind(v.Elem())
		}
	}
	return bytes
}

func (s *scale) follows(v reflect.Value) bool {
	s.pointers--
	return s.pointers >= 0 && !v.IsNil()
}

func (s *scale) elements(v reflect.Value) (bytes int64) {
	all := int64(v.Len())
	if all == 0 || v.Type().Elem().Kind() <= reflect.Complex128 {
		return 0
	}
	n := min(all, weightSample)
	for i := range n {
		bytes += s.behind(v.Index(int(i * all / n)))
	}
	return bytes * all / n
}

func (s *scale) entries(v reflect.Value) (bytes int64) {
	t, all, n := v.Type(), int64(v.Len()), int64(0)
	if refers(t.Key()) || refers(t.Elem()) {
		for it := v.MapRange(); n < weightSample && it.Next(); n++ {
			bytes += s.behind(it.Key()) + s.behind(it.Value())
		}
	}
	const header, leastSlots = 48, 8
	return header + max(leastSlots, all*7/4)*int64(t.Key().Size()+t.Elem().Size()+1) + bytes*all/max(1, n)
}
