package scores

// Jet is the System of Hazelcast Jet's measurements.
const Jet = "jet"

// againstJet pairs each workload of Jet with our measurement of the same work.
var againstJet = []struct{ workload, ours string }{
	{"wordcount", "wordcount-typed backtrack"},
	{"nexmark-q5", "nexmark-q5 backtrack"},
	{"nexmark-q7", "nexmark-q7 backtrack"},
	{"nexmark-q8", "nexmark-q8 backtrack"},
}

func jetRows() (rows []*Row) {
	for _, pair := range againstJet {
		rows = append(rows, ratio("jet", pair.workload+" ÷ Jet", 1.2, 3, pair.ours, inJet(pair.workload).Name))
	}
	return rows
}

func jet() (all []*Measurement) {
	for _, pair := range againstJet {
		all = append(all, inJet(pair.workload))
	}
	return all
}

func inJet(workload string) *Measurement { return peer(Jet, "fused", workload, false) }
