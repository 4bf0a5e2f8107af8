package build

import (
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// Program returns a digest of this process's executable, by which a log tells the program that wrote
// it from another one. It is "" if the file cannot be read.
var Program = sync.OnceValue(func() string {
	file, err := os.Open("/proc/self/exe") // the file that runs, even if a deploy has replaced it
	if err != nil {
		path, _ := os.Executable()
		if file, err = os.Open(path); err != nil {
			return ""
		}
	}
	defer func() { _ = file.Close() }()
	sum := xxhash.New()
	if _, err := io.Copy(sum, file); err != nil {
		return ""
	}
	return fmt.Sprintf("%016x", sum.Sum64())
})
