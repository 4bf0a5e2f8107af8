package scores

// Jet is the System of Hazelcast Jet's measurements.
const Jet = "jet"

// JetWorkloads are the workloads that are written for Jet.
var JetWorkloads = []string{"wordcount", "nexmark-q5", "nexmark-q7", "nexmark-q8"}

func jetRows() (rows []*Row) {
	for _, workload := range JetWorkloads {
		typed := workload
		if workload == "wordcount" {
			typed += "-typed"
		}
		rows = append(rows, ratio("jet", workload+" ÷ Jet", 1.2, 3, typed+" backtrack", inJet(workload).Name))
	}
	return rows
}

func jet() (all []*Measurement) {
	for _, workload := range JetWorkloads {
		all = append(all, inJet(workload))
	}
	return all
}

func inJet(workload string) *Measurement { return peer(Jet, "fused", workload, false) }
