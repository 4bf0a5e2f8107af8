package cluster

// A DescribeRequest asks for the Description of a topology.
type DescribeRequest struct {
	Name    string `json:"name"`
	History bool   `json:"history,omitempty"` // with Description.History
}

// A History is the rates and the lags of a topology's operators over the last hour. Package history records it.
type History struct {
	At     []int64  `json:"at"` // the moments of the samples in seconds since 1970, the oldest first
	Series []Series `json:"series"`
}

// A Series is the History of one operator. It has a value for each moment, which may be Unsampled.
type Series struct {
	Operator string    `json:"operator"`
	Rate     []float32 `json:"rate"`          // records that a source has read in a second; tuples consumed, of others
	Lag      []int64   `json:"lag,omitempty"` // of the task of a source that is furthest behind; empty for others
}

// Unsampled stands in a Series where no task has reported a value.
const Unsampled = -1
