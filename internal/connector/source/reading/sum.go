package reading

import (
	"encoding/binary"
	"strings"

	"github.com/askback/askback/tuple"
)

// A log names what was given up by its number, which another program may give to another value. So the recorded reason
// begins with sumMark and a checksum of the value. No text begins so: a reason is valid UTF-8.
const (
	sumMark = "\xff"
	sumSize = len(sumMark) + 8
)

// Sum returns what stands before the recorded reason of a value with this encoding.
func Sum(encoded []byte) string {
	return string(binary.LittleEndian.AppendUint64([]byte(sumMark), tuple.Hash(encoded)))
}

// CutSum divides a recorded reason into its Sum, which may be empty, and its text.
func CutSum(recorded string) (sum, reason string) {
	if len(recorded) < sumSize || !strings.HasPrefix(recorded, sumMark) {
		return "", recorded
	}
	return recorded[:sumSize], recorded[sumSize:]
}
