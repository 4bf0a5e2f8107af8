package sizes

import "fmt"

// MaxValue bounds the memory, in bytes, of the value that one record is decoded to. In formats with a schema one byte
// can stand for a large struct, and no byte for any number of them. It is fixed, so that a replay decides alike.
const MaxValue = 256 << 20

// ErrLargeValue occurs for a record whose value would exceed its Allowance.
var ErrLargeValue = fmt.Errorf("its value would take more than %d MiB of memory, or more than 4 MiB and "+
	"1,024 times its own size: read it into structs instead of maps or any, leave this field out, "+
	"or write smaller records", MaxValue>>20)

// An Allowance is the bytes that the lists, maps and pointers of a value may still take.
type Allowance int

// AllowanceFor returns that of a record of n bytes. It follows the size, so that it bounds the time too.
func AllowanceFor(n int) Allowance { return Allowance(min(4<<20+1024*int64(n), MaxValue)) }

// Take returns ErrLargeValue if fewer than n bytes are left.
func (a *Allowance) Take(n int) error {
	if n > int(*a) {
		return ErrLargeValue
	}
	*a -= Allowance(n)
	return nil
}

// MapBytes estimates a map with n entries of some size. Go makes room for eight at least.
func MapBytes(n, size int) int { return 64 + max(8, 2*n)*size }
