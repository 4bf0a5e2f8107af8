package bench

import "math"

// A pattern gives the records of one phase of the input, by their number in it.
type pattern func(i int64) uint32

// inserts adds keys in ascending order.
func inserts(first int) pattern {
	return func(i int64) uint32 { return uint32(int64(first)+i) | insertFlag }
}

// spread has n keys at equal distances, up to the last one.
func spread(keys int, n int64) pattern {
	return func(i int64) uint32 { return uint32((i+1)*int64(keys)/n - 1) }
}

func uniform(keys int, seed int64) pattern {
	return func(i int64) uint32 { return uint32(mix(uint64(seed+i)) >> 32 * uint64(keys) >> 32) }
}

// zipf draws the key of rank r with a weight of 1/r^1.1. It interpolates in a table of quantiles,
// since the observer shares the cores with the job. Frequent keys are no neighbours.
func zipf(keys int, seed int64) pattern {
	const exponent, bits, prime = 1.1, 12, 2654435761
	type stretch struct{ first, ranks, weight float64 } // ranks of nearly equal weight
	var stretches []stretch
	var total float64
	for first := 0; first < keys; {
		ranks := min(1+first/1000, keys-first)
		weight := float64(ranks) * math.Pow(float64(first)+float64(ranks+1)/2, -exponent)
		stretches = append(stretches, stretch{float64(first), float64(ranks), weight})
		first, total = first+ranks, total+weight
	}
	var quantiles [1<<bits + 1]float64
	q, below := 0, 0.0
	for _, s := range stretches {
		for ; q < 1<<bits && total*float64(q)/(1<<bits) < below+s.weight; q++ {
			quantiles[q] = s.first + s.ranks*(total*float64(q)/(1<<bits)-below)/s.weight
		}
		below += s.weight
	}
	quantiles[1<<bits] = float64(keys)
	return func(i int64) uint32 {
		x := mix(uint64(seed + i))
		low, high := quantiles[x>>(64-bits)], quantiles[x>>(64-bits)+1]
		rank := int64(low + (high-low)*float64(uint32(x))/(1<<32))
		return uint32(rank * prime % int64(keys))
	}
}

// reporting asks for a result after every so many records, a power of two, and after n records.
func reporting(p pattern, every, n int64) pattern {
	return func(i int64) uint32 {
		if (i+1)&(every-1) == 0 || i+1 == n {
			return p(i) | reportFlag
		}
		return p(i)
	}
}
