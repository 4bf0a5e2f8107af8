package s3

import (
	"bytes"
	"io"
	"os"
	"sync"
)

// A spool has copies of the chunks of one part. Only those of an earlier incarnation must be downloaded.
type spool struct {
	temp
	mu     sync.Mutex
	size   int64
	chunks map[string]*io.SectionReader // by key
}

// add returns where it has put a chunk.
func (s *spool) add(key string, chunk []byte) (at int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at = s.size
	if _, err = s.WriteAt(chunk, at); err == nil {
		s.size, s.chunks[key] = at+int64(len(chunk)), io.NewSectionReader(s, at, int64(len(chunk)))
	}
	return at, err
}

// read reads a chunk if it can, and returns where that is.
func (s *spool) read(key string, into *bytes.Buffer) (at int64, ok bool) {
	s.mu.Lock()
	chunk := s.chunks[key]
	if s.mu.Unlock(); chunk == nil {
		return 0, false
	}
	_, at, size := chunk.Outer()
	into.Reset()
	into.Grow(int(size) + bytes.MinRead)
	n, _ := into.ReadFrom(chunk)
	return at, n == size
}

// spools are those of a task, by output.firstKey.
type spools struct {
	mu  sync.Mutex
	all map[string]*spool
}

func (s *spools) of(part string) (*spool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all[part] == nil {
		file, err := newTemp()
		if err != nil {
			return nil, err
		}
		if s.all == nil {
			s.all = map[string]*spool{}
		}
		s.all[part] = &spool{temp: file, chunks: map[string]*io.SectionReader{}}
	}
	return s.all[part], nil
}

func (s *spools) drop(part string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if its := s.all[part]; its != nil {
		its.remove()
		delete(s.all, part)
	}
}

func (s *spools) dropAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, its := range s.all {
		its.remove()
	}
	clear(s.all)
}

// A temp is a file that a kill does not leave behind, where the system allows that.
type temp struct {
	*os.File
	named bool
}

func newTemp() (temp, error) {
	f, err := os.CreateTemp("", "askback-s3-")
	return temp{f, err == nil && os.Remove(f.Name()) != nil}, err
}

func (t temp) remove() {
	if t.Close(); t.named {
		_ = os.Remove(t.Name()) // nothing needs its content
	}
}
