package scores

import (
	"math"
	"time"

	"github.com/askback/askback/internal/report"
)

const (
	// Secured is the Mode of a Cluster with three servers, two nimbuses, TLS and credentials.
	Secured = "secured"
	// Light is the Workload whose figure is the CPU time of a secured cluster. Its Rate of 0 is no input.
	Light = "light"
)

var securedMeasurements = []*Measurement{
	// The warm-up lasts until the spare workers have read the text, and the third host has fetched the program.
	{Name: "2 workers, secured", Workload: "wordcount", System: Cluster, Mode: Secured, Workers: 2, Warmup: 8 * time.Second, Duration: 5 * time.Second},
	{Name: "2 workers, secured, typed", Workload: "wordcount-typed", System: Cluster, Mode: Secured, Workers: 2, Warmup: 8 * time.Second, Duration: 5 * time.Second},
	{Name: "idle cluster", Workload: Light, System: Cluster, Mode: Secured, Workers: 3, Warmup: 4 * time.Second, Duration: 5 * time.Second},
	{Name: "2,000 events a second", Workload: Light, System: Cluster, Mode: Secured, Workers: 3, Rate: 2000, Warmup: 4 * time.Second, Duration: 5 * time.Second},
}

var securedRows = []*Row{
	ratio("secured", "two workers of a secured cluster ÷ one process", 0.7, 0.9, "2 workers, secured", "wordcount backtrack"),
	ratio("secured", "the same, typed", 0.7, 0.9, "2 workers, secured, typed", "wordcount-typed backtrack"),
	most("light", "CPU of a secured cluster, idle", "cores", 0.06, 0.02, "idle cluster", cores),
	most("light", "CPU of a secured cluster, 2,000 events a second", "cores", 0.3, 0.1, "2,000 events a second", cores),
}

func cores(runs []*report.Run) float64 {
	if runs[0].Cores == nil {
		return math.NaN()
	}
	return runs[0].Cores.Sum()
}
