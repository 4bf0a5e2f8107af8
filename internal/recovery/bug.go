package recovery

// A Bug is a rule of a strategy that its machines can be made to break. A simulator that misses it
// proves nothing, so tests plant each bug and demand that it is caught. Each strategy names its
// own in its bugs.go, and ignores all others.
type Bug string

// Planted returns the factory of a strategy's machines with a bug, for tests of tests.
func Planted(strategy Factory, bug Bug) Factory {
	return func(cfg Config, h History) (Machine, error) {
		cfg.Bug = bug
		return strategy(cfg, h)
	}
}
