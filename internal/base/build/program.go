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
	file, err := OpenProgram()
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()
	digest, _ := Digest(file) // "" after an error
	return digest
})

// OpenProgram opens the executable of this process.
func OpenProgram() (*os.File, error) {
	file, err := os.Open("/proc/self/exe") // the file that runs, even if a deploy has replaced it
	if err == nil {
		return file, nil
	}
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return os.Open(path)
}

// Digest returns what Program returns in a process of this executable.
func Digest(executable io.Reader) (string, error) {
	sum := xxhash.New()
	if _, err := io.Copy(sum, executable); err != nil {
		return "", err
	}
	return fmt.Sprintf("%016x", sum.Sum64()), nil
}
