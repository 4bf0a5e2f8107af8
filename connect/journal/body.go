package journal

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"unicode/utf8"
)

func gzipped(r *http.Request) bool {
	e := r.Header.Get("Content-Encoding")
	return strings.EqualFold(e, "gzip") || strings.EqualFold(e, "x-gzip")
}

// decompress returns the text of a body. It stops one byte behind MaxBody.
func (j *Journal) decompress(r *http.Request, body []byte, room *claim) ([]byte, error) {
	if !gzipped(r) {
		if bytes.HasPrefix(body, []byte{0x1f, 0x8b}) {
			return nil, &requestError{http.StatusBadRequest, "the body is compressed: send the header Content-Encoding: gzip"}
		}
		return body, nil
	}
	z, err := gzip.NewReader(bytes.NewReader(body))
	limited := &claimingReader{Reader: io.LimitReader(z, int64(j.opt.MaxBody)+1), room: room, most: int64(j.opt.MaxBody)}
	if err == nil {
		body, err = io.ReadAll(limited)
	}
	switch {
	case limited.refused != nil:
		return nil, limited.refused
	case err != nil:
		return nil, &requestError{http.StatusBadRequest, "Content-Encoding is gzip, and the body cannot be decompressed: " + err.Error()}
	case len(body) > j.opt.MaxBody:
		return nil, &requestError{http.StatusRequestEntityTooLarge, fmt.Sprintf("decompressed, the body has more than %d bytes: send less at a time", j.opt.MaxBody)}
	}
	return body, nil
}

// parseBody is parseLines, but a value may span lines. Only a body with such a value is compacted:
// the id of a stored message depends on its bytes.
func parseBody(body []byte) (kept []byte, lines int, err error) {
	kept, lines, err = parseLines(bytes.Clone(body))
	if bad := (*lineError)(nil); errors.As(err, &bad) {
		var other error
		if kept, lines, other = parseValues(body, false); other == nil {
			return kept, lines, nil
		}
		if bad.line == 1 && bytes.Contains(bytes.TrimSpace(body), []byte{'\n'}) {
			err = fmt.Errorf("%w; if values span lines: %w", err, other)
		}
	}
	return kept, lines, err
}

// parseValues returns the JSON values of a body, each compacted to one line, without a last line
// feed. With split the elements of an array stand in its place. Each value must begin on a line of
// its own, or the text 2026-12-26 would be three numbers.
func parseValues(body []byte, split bool) (kept []byte, lines int, err error) {
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	if !utf8.Valid(body) { // JSON must be, and encoding/json does not mind
		return nil, 0, errors.New("the body is not UTF-8")
	}
	lineAt := func(offset int64) int {
		return 1 + bytes.Count(body[:min(max(offset, 0), int64(len(body)))], []byte{'\n'})
	}
	out := bytes.NewBuffer(make([]byte, 0, len(body)))
	var value json.RawMessage
	for d := json.NewDecoder(bytes.NewReader(body)); ; {
		end := d.InputOffset() // of the value before
		switch err := d.Decode(&value); {
		case err == io.EOF && end == 0:
			return nil, 0, errors.New("there is no JSON value in the body")
		case err == io.EOF:
			return out.Bytes(), lines, nil
		case err == io.ErrUnexpectedEOF:
			return nil, 0, errors.New("the body ends within a JSON value")
		case err != nil:
			// The offsets of a Decoder's errors leave out the space between values.
			if bad := (*json.SyntaxError)(nil); errors.As(json.Unmarshal(body[end:], &value), &bad) {
				end += bad.Offset - 1
			}
			return nil, 0, fmt.Errorf("line %d is not JSON: %w", lineAt(end), err)
		case end > 0 && bytes.IndexByte(body[end:int(d.InputOffset())-len(value)], '\n') < 0:
			return nil, 0, fmt.Errorf("line %d has more than one JSON value", lineAt(end))
		}
		values := []json.RawMessage{value}
		if split && value[0] == '[' {
			values = nil
			_ = json.Unmarshal(value, &values) // it is a valid array
		}
		for _, v := range values {
			if lines++; lines > 1 {
				out.WriteByte('\n')
			}
			_ = json.Compact(out, v) // it is valid
		}
	}
}
