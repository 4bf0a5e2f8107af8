package source

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored"
)

// An Unreadable is the error of a partition whose rest cannot be read, such as a file that is damaged or gone. If the
// source has dead letters, it becomes one, and the partition ends. Otherwise Err counts.
type Unreadable struct {
	Name  string // of the file or object
	Cause error  // for the dead letter
	Err   error  // with the remedies
}

func (u *Unreadable) Error() string { return u.Err.Error() }
func (u *Unreadable) Unwrap() error { return u.Err }

// A deadEnd is an Unreadable that becomes a dead letter. It does not unwrap, so that it is no outage.
type deadEnd struct{ of *Unreadable }

func (d deadEnd) Error() string { return d.of.Error() }

// applyPolicy returns the error of a Read as the task is to see it.
func (r *reader) applyPolicy(err error) error {
	u, is := errors.AsType[*Unreadable](err)
	if is && r.steps.DeadLetters {
		return deadEnd{u}
	}
	return err
}

var errNoLetters = bolt.Permanent(errors.New("the source has lost its DeadLetters in a run that was not drained: " +
	"declare them again, and drain the job before you remove them"))

// giveUp ends a partition with a dead letter. The read holds the letter, since a replay may find the partition in
// another state.
func (r *reader) giveUp(p *partition, u *Unreadable) error {
	at, err := p.position()
	if err != nil {
		return bolt.Permanent(err)
	}
	reason := reading.Reason(u.Cause)
	r.endWithLetter(p, u.Name, reason)
	read := binary.AppendUvarint(r.record(readGivenUp), p.id)
	read = stored.AppendText(read, at)
	read = stored.AppendText(read, u.Name)
	r.made(stored.AppendText(read, reason))
	r.task.Warn("the source goes on without the rest of a file, which is a dead letter", errors.New(reason))
	return nil
}

// repeatGiveUp repeats the read that giveUp has recorded.
func (r *reader) repeatGiveUp(p *partition, d *position.Reader) error {
	at, err := r.decodePosition(p.name, d.Text())
	if err != nil {
		return err
	}
	name, reason := string(d.Text()), string(d.Text())
	if !r.steps.DeadLetters {
		return fmt.Errorf("%s was a dead letter, and %w", name, errNoLetters)
	}
	r.move(p, at)
	r.endWithLetter(p, name, reason)
	return nil
}

func (r *reader) endWithLetter(p *partition, name, reason string) {
	r.steps.Blame.Begin(nil)
	r.steps.Blame.Partition = p.name
	cause := errors.New(reason)
	r.task.GiveUp(nil, cause, r.steps.Reject(name, nil, cause))
	r.mu.Lock()
	p.givenUp = true
	r.mu.Unlock()
	r.finish(p)
}
