package retail

import "time"

// A Purchase is an order as askback bench jobs reads it.
type Purchase struct {
	ID      string    `json:"id"`
	At      time.Time `json:"at"`
	Shop    string    `json:"shop"`
	Country string    `json:"country"`
	Cents   int64     `json:"cents"`
	Tags    []string  `json:"tags"`
}
