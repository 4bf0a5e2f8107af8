package files

import (
	"bytes"
	"io"
)

// lineFeeds counts the line feeds before an offset, which a position of format 0 does not hold.
func (o *openedFile) lineFeeds(offset int64) (n int64, err error) {
	text, _, err := o.text(formByName, 0)
	if err != nil {
		return 0, err
	}
	before, buf := io.LimitReader(text, offset), make([]byte, readBytes)
	for {
		k, err := before.Read(buf)
		n += int64(bytes.Count(buf[:k], []byte{'\n'}))
		if err == io.EOF {
			return n, nil
		} else if err != nil {
			return 0, o.blame(err, n+1)
		}
	}
}
