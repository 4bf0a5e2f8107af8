package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/compat/scenario"
)

// work runs scenario.OfDirectory in a cluster. It is slow until its directory has a file "hurry", and
// notes in the file "first-SOURCE" at which value the newest process of a source began.
//
// The last two arguments are the directory's name and the size. The directory lies beside the first
// one of PATH, which a supervisor hands on: an absolute argument would be stored in the fixture.
func work(args []string) {
	args = args[len(args)-2:]
	size, sizeErr := strconv.ParseInt(args[1], 10, 64)
	word, err := askback.Secret("word")
	if err := errors.Join(sizeErr, err); err != nil {
		log.Fatal(err)
	}
	dir := filepath.Join(filepath.SplitList(os.Getenv("PATH"))[0], "..", args[0])
	e := &scenario.Env{Dir: dir, Size: size, Word: string(word), Pauses: true}
	e.Hurries = func() bool {
		_, err := os.Stat(filepath.Join(e.Dir, "hurry"))
		return err == nil
	}
	var begun sync.Map
	e.Read = func(source string, n int64) {
		if _, again := begun.LoadOrStore(source, true); !again {
			if err := os.WriteFile(filepath.Join(e.Dir, "first-"+source), fmt.Append(nil, n), 0o644); err != nil {
				log.Fatal(err)
			}
		}
		if !e.Hurries() {
			time.Sleep(4 * time.Millisecond)
		}
	}
	askback.RunIfWorker(scenario.OfDirectory(args[0]).Build(e), askback.WithSnapshotEvery(200*time.Millisecond))
}
