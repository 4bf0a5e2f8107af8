package task

import "github.com/askback/askback/internal/lifecycle"

// Obey has the task follow the orders that a function returns.
func (cfg *Config) Obey(orders func() *lifecycle.Orders) {
	cfg.Quiesce = func() uint64 { return orders().Quiesce }
	cfg.Trial = func() uint64 { return orders().Trial }
	cfg.Probation = func() bool { return orders().Probation }
	cfg.Reshaped = func() bool { return orders().Doubt.Reshaped }
	cfg.Changed = func() (string, bool) { d := orders().Doubt; return d.Remedy, d.Certain }
}
