package relation

import (
	"hash/crc32"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
)

// A Constant describes rows that the program has. Its input is an empty table, which gives it rounds.
type Constant struct {
	Name string
	Types
	// Checksum is that of the rows, whatever their order.
	Checksum uint64
	rows     [][]byte
}

// Add adds a row, whose type has passed Check.
func (c *Constant) Add(row operator.Ref) error {
	encoded, err := newCoder(c.Row).append(nil, row)
	c.rows = append(c.rows, encoded)
	c.Checksum += 1<<32 + uint64(crc32.ChecksumIEEE(encoded))
	return err
}

// Itemizer returns that of the input, whose rows do not count.
func (*Constant) Itemizer() Itemizer {
	return func(key, data []byte, _ operator.Ref) (_, _ []byte, _ error) { return key, data, nil }
}

// A listing is one task of a Constant. The first task emits all rows in the first round of each generation.
type listing struct {
	x    operator.Host
	out  outlet
	rows [][]byte
}

// Part returns the part of one task.
func (c *Constant) Part(x operator.Host) *operator.Part {
	return (&derived{name: c.Name, x: x, kernel: &listing{x, newOutlet(x, c.Types), c.rows}}).part(1)
}

func (*listing) open(bolt.Context) error { return nil }

func (s *listing) apply(c *changes, first bool) error {
	task, _ := s.x.Place()
	if !first || task != 0 {
		return nil
	}
	for _, row := range s.rows {
		err := s.out.emitBytes(row, 1, c.round)
		if err != nil || s.x.Failed() {
			return err
		}
	}
	return nil
}
