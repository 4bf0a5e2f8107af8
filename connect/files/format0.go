package files

import (
	"bytes"
	"fmt"
	"io"
)

// lineFeeds counts the line feeds before an offset, which a position of format 0 does not hold.
func (f inputFile) lineFeeds(offset int64) (n int64, err error) {
	o, err := f.open(0)
	if err != nil {
		return 0, err
	}
	defer o.Close()
	before, buf := io.LimitReader(o, offset), make([]byte, readBytes)
	for {
		k, err := before.Read(buf)
		n += int64(bytes.Count(buf[:k], []byte{'\n'}))
		if err == io.EOF {
			return n, nil
		} else if err != nil {
			return 0, outage(fmt.Errorf("count the lines of %s: %w", f.path, err))
		}
	}
}
