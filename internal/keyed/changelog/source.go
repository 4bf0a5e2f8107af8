package changelog

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// A Source reads stored files.
type Source struct {
	// Fetch writes a file to w.
	Fetch func(f File, w io.Writer) error
	// Ahead is how many files may be fetched at once, on other goroutines; 0: none.
	Ahead int
	// Wake, if not nil, tells that Fetch works until the backend is closed, and that the files stay while
	// its log needs them. So Load may return before it has all of a base. Wake is called at a later fault.
	Wake func()
}

// Copy writes a file to w, and then checks it.
func (s Source) Copy(f File, w io.Writer) error {
	sum := xxhash.New()
	if err := s.Fetch(f, io.MultiWriter(w, sum)); err != nil {
		return err
	}
	if sum.Sum64() != f.Sum {
		return fmt.Errorf("%w: the checksum of file %v does not match", ErrDamaged, f.ID)
	}
	return nil
}

// Each calls use with the checked bytes of each file, in order. They are valid during the call.
func (s Source) Each(files []File, use func(data []byte) error) error {
	type slot struct {
		data bytes.Buffer
		err  error
		done sync.WaitGroup
	}
	slots := make([]slot, s.Ahead+1)
	defer func() {
		for i := range slots {
			slots[i].done.Wait()
		}
	}()
	asked := 0
	for i := range files {
		for ; asked < min(len(files), i+len(slots)); asked++ {
			f, into := files[asked], &slots[asked%len(slots)]
			fetch := func() {
				into.data.Reset()
				into.data.Grow(int(min(f.Size, 2*DefaultFileSize)))
				into.err = s.Copy(f, &into.data)
			}
			if s.Ahead == 0 {
				fetch()
			} else {
				into.done.Go(fetch)
			}
		}
		next := &slots[i%len(slots)]
		if next.done.Wait(); next.err != nil {
			return next.err
		}
		if err := use(next.data.Bytes()); err != nil {
			return err
		}
	}
	return nil
}
