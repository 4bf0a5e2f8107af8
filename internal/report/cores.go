package report

import "fmt"

// Cores is the CPU time of a cluster's processes for each second, by role.
type Cores struct {
	Servers     float64 `json:"servers"`
	Nimbuses    float64 `json:"nimbuses"`
	Supervisors float64 `json:"supervisors"`
	Workers     float64 `json:"workers"` // with their spare processes and the relays of their output
}

// Sum returns the cores of all roles.
func (c *Cores) Sum() float64 { return c.Servers + c.Nimbuses + c.Supervisors + c.Workers }

func (c *Cores) String() string {
	return fmt.Sprintf("%.3f cores (servers %.3f, nimbuses %.3f, supervisors %.3f, workers %.3f)", c.Sum(), c.Servers, c.Nimbuses, c.Supervisors, c.Workers)
}
