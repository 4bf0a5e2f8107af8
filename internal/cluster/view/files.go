package view

// A Profile is a file that can be read by go tool pprof: askback profile.
type Profile struct {
	File       string `json:"file"`
	Kind       string `json:"kind"` // cpu, heap, goroutine
	SizeBytes  int    `json:"size_bytes"`
	Supervisor string `json:"supervisor,omitempty"` // of the worker; left out with --http
	Slot       *int   `json:"slot,omitempty"`
}

// A Replay is a file with which the topology's program executes a task again: askback replay.
type Replay struct {
	File      string   `json:"file"`
	Task      string   `json:"task"`
	Tasks     int      `json:"tasks"` // whose logs it has
	SizeBytes int64    `json:"size_bytes"`
	Args      []string `json:"args"` // for the program that was submitted
}
