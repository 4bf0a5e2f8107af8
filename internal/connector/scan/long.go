package scan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored/rules"
)

// MaxSought bounds the search for the end of a record at which the source will fail anyway. Up to there the format may
// find a more exact cause, such as a stray quote.
const MaxSought = 2 * sizes.MaxRecord

// A longRecord is one whose end is sought while its bytes are not kept.
type longRecord struct {
	head         []byte // for its dead letter
	Offset, Line int64  // the position before it
	first        int64  // the line on which it begins
	pass         sizes.Pass
	refused      bool // it was rejected before its end was found
}

// Bound sets the limits of a new scanner by its task.
func (s *Scanner[F]) Bound(ctx context.Context) {
	s.anyIsText = rules.FromContext(ctx).ContainersAreText()
	s.Folders = s.Folders && !rules.FromContext(ctx).IgnoresFolderColumns()
	s.strict = reading.StepsOf(ctx).Reject == nil && !reading.TaskOf(ctx).MaySkip()
	limit := sizes.LimitOf(ctx)
	if limit == 0 {
		return
	}
	if !s.Given {
		s.MaxRecord = int(limit)
	}
	s.limit = sizes.Limit(s.MaxRecord)
	if s.passer, _ = s.Splitter.(sizes.Passer); s.passer != nil {
		s.passer.SplitLong()
		s.window = max(s.MaxRecord, DefaultMaxRecord) + aroundRecord
	}
}

// GivesUpAfter returns the length of a line at which a source that begins at an offset fails, however the text goes on.
func (s *Scanner[F]) GivesUpAfter(ctx context.Context, offset int64) int64 {
	fails := s.strict && s.Skip == 0 && (s.Splitter == nil || s.passer != nil)
	if fails && offset == 0 && rules.FromContext(ctx).RefusesRisks() { // else earlier lines may have been emitted
		return MaxSought
	}
	return math.MaxInt64
}

// LineEnd returns a line feed if a text has one, and else a carriage return. A damaged text counts as far as it can be
// read. It also returns a line feed when it has met neither for far bytes, which is too long a line with either end.
func LineEnd(text io.Reader, far int64) byte {
	buf := make([]byte, ReadBytes)
	for length := int64(0); length < far; {
		n, err := text.Read(buf)
		if bytes.IndexByte(buf[:n], '\n') >= 0 {
			break
		}
		if err != nil {
			return '\r'
		}
		length += int64(n)
		if bytes.IndexByte(buf[:n], '\r') >= 0 {
			length = 0
		}
	}
	return '\n'
}

// beginLong begins to pass over the record that the buffer begins with.
func (s *Scanner[F]) beginLong(pass sizes.Pass) {
	head := bytes.Clone(s.Rest()[:min(s.MaxRecord, maxLetter)])
	s.Long = &longRecord{head: head, Offset: s.Offset(), Line: s.Line, first: s.Line + 1, pass: pass}
	if head[0] == ',' || head[0] == '[' { // as an element of a JSON array, behind its comma
		s.Long.first += int64(bytes.Count(head[:len(head)-len(bytes.TrimLeft(head[1:], " \t\r\n"))], []byte{'\n'}))
	}
}

// skipLong seeks the end of the long record in the buffer, and rejects the record there. If the format
// has looked too far, the text must be attached again.
func (s *Scanner[F]) skipLong(into *connect.Batch[source.InPlace, End[F]], file *F) (found bool, err error) {
	x, cause := s.Long, s.tooLong()
	if x.refused {
		return false, bolt.Permanent(fmt.Errorf("%s: %w", s.Where(x.first), cause))
	}
	n, ended, err := x.pass(s.Rest(), s.AtEnd())
	var overrun *sizes.OverrunError
	switch s.take(n); {
	case errors.As(err, &overrun):
		s.Attach(nil, x.Offset+overrun.Length)
		s.Line, x.head, cause = x.Line+1, bytes.TrimRight(x.head[:min(int64(len(x.head)), overrun.Length)], "\r\n"), err
	case err != nil:
		return false, s.fault(s.Where(x.first), err)
	case !ended && s.strict && s.Offset()-x.Offset > MaxSought && s.Offset() > s.Skip:
		x.refused = true
		s.Reserve(1)
		into.Reject(s.Where(x.first), x.head, cause, End[F]{x.Offset, x.Line, file})
		return true, nil
	case !ended:
		return false, nil
	case s.Offset()-x.Offset <= int64(s.MaxRecord):
		return false, s.fault(s.Where(x.first), fmt.Errorf("the record is not followed by another within %d bytes", s.window))
	}
	if next := (End[F]{s.Offset(), s.Line, file}); next.Offset > s.Skip {
		s.Reserve(1)
		into.Reject(s.Where(x.first), x.head, cause, next)
	} else {
		into.Skip(next)
	}
	s.Long = nil
	return true, nil
}

// tooLong is the cause of a record above the limit. It is part of dead letters, so a replay needs the same words.
func (s *Scanner[F]) tooLong() error {
	letter := min(s.MaxRecord, maxLetter)
	if s.limit != 0 && !s.Given {
		return fmt.Errorf("%w: %w (a dead letter has the first %d)", ErrLongLine, &sizes.LimitError{Limit: s.limit}, letter)
	}
	return fmt.Errorf("%w: the record has more than %d bytes, which is MaxRecord (a dead letter has the first %d)", ErrLongLine, s.MaxRecord, letter)
}

// warnOfOpen tells once of a record of many lines whose end a growing text waits for. Behind a stray
// quote the lines are other records, which are late.
func (s *Scanner[F]) warnOfOpen(ctx context.Context) {
	offset, line := s.Offset(), s.Line
	if s.Long != nil {
		offset, line = s.Long.Offset, s.Long.Line
	}
	size := s.Base + int64(s.To) - offset
	if s.passer != nil && size > maxLetter && s.warned <= line && (line < s.Line || bytes.IndexByte(s.Rest(), '\n') >= 0) {
		s.warned = line + 1
		reading.TaskOf(ctx).Warn("a followed file waits for the end of a record",
			fmt.Errorf("%s: it is open after %d bytes; a stray quote holds the lines behind it back until the next quote: rotate the file to go on now",
				s.Where(line+1), size))
	}
}
