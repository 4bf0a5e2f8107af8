package inventory

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/internal/base/atomicfile"
)

// The places below the directory of a run.
const (
	accountDir = "jetstream/$G"
	streamsDir = accountDir + "/streams"
	// The inventory lies within the server's folder, so that whoever removes that removes both.
	inventoryFile = accountDir + "/askback.inventory"
	damagedDir    = "damaged"
)

// A folder is the directory of one stream.
type folder string

func folderOf(dir, stream string) folder { return folder(filepath.Join(dir, streamsDir, stream)) }

func (f folder) name() string     { return filepath.Base(string(f)) }
func (f folder) settings() string { return filepath.Join(string(f), "meta.inf") }
func (f folder) checksum() string { return filepath.Join(string(f), "meta.sum") }
func (f folder) messages() string { return filepath.Join(string(f), "msgs") }

// index is the server's summary of the blocks. Without it the server reads them.
func (f folder) index() string { return filepath.Join(f.messages(), "index.db") }

func (f folder) block(n int) string { return filepath.Join(f.messages(), strconv.Itoa(n)+".blk") }

// blocks returns the numbers of the blocks, in order.
func (f folder) blocks() ([]int, error) {
	entries, err := os.ReadDir(f.messages())
	var numbers []int
	for _, e := range entries {
		number, isBlock := strings.CutSuffix(e.Name(), ".blk")
		n, err := strconv.Atoi(number)
		if isBlock && err == nil {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, unlessMissing(err)
}

// isBeingEmptied reports whether the server is replacing all blocks, which it completes at its next start.
func (f folder) isBeingEmptied() bool {
	_, err := os.Stat(filepath.Join(string(f), "__new_msgs__"))
	return err == nil
}

// streamNames returns those of the streams that have a folder.
func streamNames(dir string) ([]string, error) {
	entries, err := os.ReadDir(filepath.Join(dir, streamsDir))
	var names []string
	for _, e := range entries {
		if e.IsDir() && !strings.HasPrefix(e.Name(), ".") { // the server is deleting such a one
			names = append(names, e.Name())
		}
	}
	return names, unlessMissing(err)
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// replaceFile writes a file that is whole or as it was, also after a power cut.
func replaceFile(path string, data []byte) error { return atomicfile.Write(path, data, 0o600) }

func syncFile(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}
