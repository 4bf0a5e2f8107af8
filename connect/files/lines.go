package files

import (
	"bytes"
	"io"
)

const readBytes = 256 << 10 // one read

// lines looks at a stream of bytes line by line, in one buffer that it keeps from stream to stream.
type lines struct {
	src      io.Reader
	buf      []byte
	from, to int   // buf[from:to] is read and not yet taken; the user takes by advancing from
	base     int64 // where buf[0] lies in the stream
	ended    bool  // src has nothing more
	err      error // of src; it counts when all that came before it is taken
	end      byte  // of a line
	keepCR   bool
}

// reset begins a stream at an offset.
func (l *lines) reset(src io.Reader, offset int64, end byte) {
	if l.buf == nil {
		l.buf = make([]byte, readBytes)
	}
	l.src, l.base, l.from, l.to, l.ended, l.err, l.end = src, offset, 0, 0, false, nil, end
}

// offset is where the next line begins.
func (l *lines) offset() int64 { return l.base + int64(l.from) }

// view looks at the next line without taking it. If it has at most max bytes, it is whole, and size is its length
// with its end; size is 0 at the end of the stream. If it is longer, view returns its first max bytes.
// The bytes are valid until the next view.
func (l *lines) view(max int) (line []byte, size int, whole bool, err error) {
	w := l.buf[l.from:l.to]
	if len(w) > max {
		w = w[:max+1] // the rest of a huge line is not searched again for each of its pieces
	}
	i := bytes.IndexByte(w, l.end)
	if i < 0 || l.keepCR && l.end == '\r' {
		return l.viewSlowly(max)
	}
	return l.chomp(w[:i]), i + 1, true, nil
}

// viewSlowly is for a line that is not in the buffer, or is longer than max, or seems so by its carriage return, or
// keeps its end.
func (l *lines) viewSlowly(max int) (line []byte, size int, whole bool, err error) {
	// Two bytes more than max decide it: max bytes, a carriage return, a line feed.
	for seen := 0; ; {
		w := l.buf[l.from:l.to]
		if len(w) > max+2 {
			w = w[:max+2]
		}
		i := bytes.IndexByte(w[seen:], l.end)
		switch {
		case i >= 0 && l.keepCR && l.end == '\r':
			line, size = w[:seen+i+1], seen+i+1
		case i >= 0:
			line, size = l.chomp(w[:seen+i]), seen+i+1
		case len(w) == max+2:
			return w[:max], max, false, nil
		case l.ended:
			line, size = l.chomp(w), len(w)
		default:
			seen = len(w)
			if err := l.fill(); err != nil {
				return nil, 0, false, err
			}
			continue
		}
		if len(line) > max {
			return line[:max], max, false, nil
		}
		return line, size, true, nil
	}
}

func (l *lines) chomp(line []byte) []byte {
	if n := len(line); n > 0 && line[n-1] == '\r' && !l.keepCR {
		return line[:n-1]
	}
	return line
}

// skip takes the next line, however long it is.
func (l *lines) skip() error {
	for {
		if i := bytes.IndexByte(l.buf[l.from:l.to], l.end); i >= 0 {
			l.from += i + 1
			return nil
		}
		if l.from = l.to; l.ended {
			return nil
		}
		if err := l.fill(); err != nil {
			return err
		}
	}
}

// fill reads more behind what is not yet taken.
func (l *lines) fill() error {
	if l.err != nil {
		return l.err
	}
	if l.from > 0 {
		l.to = copy(l.buf, l.buf[l.from:l.to])
		l.base += int64(l.from)
		l.from = 0
	}
	if l.to == len(l.buf) { // a line fills it; view's max bounds how far this goes
		l.buf = append(l.buf, make([]byte, len(l.buf))...)
	}
	for range 100 {
		n, err := l.src.Read(l.buf[l.to:])
		l.to += n
		switch {
		case err == io.EOF:
			l.ended = true
			return nil
		case n > 0:
			l.err = err
			return nil
		case err != nil:
			l.err = err
			return err
		}
	}
	return io.ErrNoProgress
}
