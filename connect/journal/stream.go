package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/transport/natscheck"
)

// Limits of a stream that Options do not give.
const (
	defaultMaxBytes = 1 << 30
	defaultWindow   = 10 * time.Minute
)

// subjects returns the subjects of a journal's stream.
func subjects(stream string) string { return "journal." + stream + ".>" }

// openStream makes the stream, or checks it and sets the limits that are given. Opt has the defaults too.
func openStream(
	ctx context.Context, js jetstream.JetStream, opt, given *Options, lent bool,
) (*jetstream.StreamInfo, error) {
	s, err := js.Stream(ctx, opt.Stream)
	if errors.Is(err, jetstream.ErrStreamNotFound) && !lent {
		err = natscheck.Create(ctx, func() (err error) {
			s, err = js.CreateStream(ctx, config(opt))
			return err
		})
		if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) { // made by another process, otherwise
			s, err = js.Stream(ctx, opt.Stream)
		}
	}
	if opt.Domain != "" && errors.Is(err, nats.ErrNoResponders) {
		return nil, fmt.Errorf("journal: open stream %s: %w: no server of domain %s can be reached; is that its name?", opt.Stream, err, opt.Domain)
	} else if err != nil {
		return nil, fmt.Errorf("journal: open stream %s: %w", opt.Stream, natscheck.Explain(err))
	}
	c := s.CachedInfo().Config
	if err := stored.CheckStamp("journal: stream "+opt.Stream, c.Metadata[stored.Key]); err != nil {
		return nil, err
	}
	if lent {
		return s.CachedInfo(), nil
	}
	if err := checkConfig(c); err != nil {
		return nil, err
	}
	if room := int(c.MaxMsgSize) - headroom; given.MaxBody == 0 && room > 0 {
		opt.MaxBody = min(opt.MaxBody, room)
	}
	if err := checkOptions(s.CachedInfo(), opt); err != nil {
		return nil, err
	}
	was := c
	if expiresByDefault(c) {
		c.MaxAge = 0
	}
	c.Duplicates = cmp.Or(max(given.Window, 0), c.Duplicates)
	c.MaxBytes, c.MaxAge = cmp.Or(opt.MaxBytes, c.MaxBytes), cmp.Or(opt.MaxAge, c.MaxAge)
	if c.Duplicates != was.Duplicates || c.MaxBytes != was.MaxBytes || c.MaxAge != was.MaxAge {
		if _, err := js.UpdateStream(ctx, c); err != nil {
			return nil, fmt.Errorf("journal: set the limits of stream %s: %w", opt.Stream, err)
		}
	}
	return &jetstream.StreamInfo{Config: c, State: s.CachedInfo().State}, nil
}

// expiresByDefault reports whether a stream has the MaxAge that releases up to 0.4 gave to a journal without one.
func expiresByDefault(c jetstream.StreamConfig) bool {
	const week = 7 * 24 * time.Hour
	return stored.FormatOf(c.Metadata[stored.Key]) <= rules.Eighth.Format() && c.MaxAge == max(week, c.Duplicates)
}

// config is the stream as Open makes it.
func config(opt *Options) jetstream.StreamConfig {
	return jetstream.StreamConfig{
		Name:        opt.Stream,
		Description: "Askback: journal of pushed messages",
		Metadata:    stored.Metadata(),
		Subjects:    []string{subjects(opt.Stream)},
		Storage:     jetstream.FileStorage,
		Retention:   jetstream.LimitsPolicy,
		// A full journal must refuse. The default would drop its oldest lines, read or not.
		Discard:     jetstream.DiscardNew,
		MaxBytes:    cmp.Or(opt.MaxBytes, defaultMaxBytes),
		MaxAge:      opt.MaxAge,
		MaxMsgs:     -1,
		Replicas:    opt.Replicas,
		Duplicates:  opt.Window,
		AllowDirect: true,
	}
}

// checkOptions refuses a stream with which the journal cannot do what the options say.
func checkOptions(info *jetstream.StreamInfo, opt *Options) error {
	switch c := &info.Config; {
	case c.Replicas < opt.Replicas:
		return fmt.Errorf("journal: stream %s has %d of the %d Replicas asked for: add them with nats stream edit --replicas, or ask for fewer", c.Name, c.Replicas, opt.Replicas)
	case c.MaxMsgSize > 0 && int(c.MaxMsgSize) < opt.MaxBody+headroom:
		return fmt.Errorf("journal: stream %s takes messages of %d bytes, too few for MaxBody: raise its max_msg_size to %d", c.Name, c.MaxMsgSize, opt.MaxBody+headroom)
	case opt.MaxBytes > 0 && opt.MaxBytes != c.MaxBytes && uint64(opt.MaxBytes) < info.State.Bytes:
		return fmt.Errorf("journal: stream %s holds %d bytes, so with MaxBytes of %d the server would remove its oldest lines, read or not: "+
			"lower MaxBytes when it holds less", c.Name, info.State.Bytes, opt.MaxBytes)
	}
	return nil
}

// checkConfig refuses settings that would lose lines. Other settings are the operator's choice: the journal
// gives its messages no TTL and rolls none up, and a reader notices a line that somebody else has removed.
func checkConfig(c jetstream.StreamConfig) error {
	bad := func(format string, args ...any) error {
		return fmt.Errorf("journal: stream %s cannot be a journal: %s; correct it with nats stream edit if the server allows that, or choose another name", c.Name, fmt.Sprintf(format, args...))
	}
	switch {
	case len(c.Subjects) != 1 || c.Subjects[0] != subjects(c.Name):
		return bad("its subjects are %.200q, want %q", c.Subjects, subjects(c.Name))
	case c.Storage != jetstream.FileStorage:
		return bad("storage is memory, want file")
	case c.Retention != jetstream.LimitsPolicy:
		return bad("retention is %s, want limits", c.Retention)
	case c.Discard != jetstream.DiscardNew:
		return bad("it discards old lines when it is full, want discard new")
	case c.MaxMsgsPerSubject > 0:
		return bad("max_msgs_per_subject is %d, want no limit", c.MaxMsgsPerSubject)
	case c.NoAck:
		return bad("no_ack is set")
	case c.Sealed:
		return bad("it is sealed")
	case c.PersistMode != jetstream.DefaultPersistMode:
		return bad("persist_mode is %s, which loses acknowledged lines when the server is killed", c.PersistMode)
	case c.AllowMsgCounter:
		return bad("it holds counters (allow_msg_counter)")
	case c.SubjectTransform != nil:
		return bad("it has a subject transform")
	}
	return nil
}
