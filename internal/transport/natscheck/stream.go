package natscheck

import (
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"
)

// A ConfigError occurs when a stream exists with a setting that would lose or hide what is written to it.
type ConfigError struct {
	Stream string
	What   string // the setting, its value and the required one
	remedy string
}

func (e *ConfigError) Error() string {
	return fmt.Sprintf("stream %s cannot be used: %s; %s", e.Stream, e.What, e.remedy)
}

// The remedies. The server lets some settings be edited, and others never.
const (
	edit    = `correct it with "nats stream edit"`
	replace = `this cannot be edited: delete the stream, which loses what is in it`
	rename  = `if the stream is of another application, take another prefix or name; else ` + edit
)

// Config returns a *ConfigError if a stream that exists does not give what is wanted of it, else nil. A wanted stream
// that discards new messages must keep all that it has acknowledged; one that discards old ones may have any limits.
// Size, replicas, placement and compression are the operator's choice.
func Config(have, want jetstream.StreamConfig) error {
	keeps := want.Discard == jetstream.DiscardNew
	for _, s := range []struct {
		wrong        bool
		what, remedy string
	}{
		{!slices.Equal(slices.Sorted(slices.Values(have.Subjects)), slices.Sorted(slices.Values(want.Subjects))),
			fmt.Sprintf("its subjects are %.200q, want %q", have.Subjects, want.Subjects), rename},
		{have.Sealed, "it is sealed", replace},
		{keeps && have.Storage != jetstream.FileStorage, "storage is memory, want file", replace},
		{keeps && have.PersistMode != jetstream.DefaultPersistMode,
			fmt.Sprintf("persist_mode is %s, which loses acknowledged messages when the server is killed", have.PersistMode), replace},
		{have.Retention == jetstream.WorkQueuePolicy, "retention is workqueue, want limits", replace},
		{have.DenyPurge, "deny_purge is set, but old messages must be purged", replace},
		{have.AllowMsgCounter, "allow_msg_counter is set, so it takes nothing but counters", replace},
		{have.Retention == jetstream.InterestPolicy, "retention is interest, want limits", edit},
		{keeps && have.Discard != jetstream.DiscardNew && (have.MaxBytes > 0 || have.MaxMsgs > 0),
			"it discards old messages when it is full, want discard new", edit},
		{keeps && have.MaxAge > 0, fmt.Sprintf("max_age is %s, want no limit", have.MaxAge), edit},
		{want.MaxMsgsPerSubject <= 0 && have.MaxMsgsPerSubject > 0,
			fmt.Sprintf("max_msgs_per_subject is %d, want no limit", have.MaxMsgsPerSubject), edit},
		{have.DiscardNewPerSubject, "discard_new_per_subject is set, so it refuses the next message of a subject", edit},
		{have.NoAck, "no_ack is set, so it acknowledges nothing", edit},
		{have.SubjectTransform != nil, "it has a subject_transform, want none", edit},
		{len(have.Sources) > 0, "it has sources, whose messages would be taken for its own", edit},
		{want.AllowDirect && !have.AllowDirect, "allow_direct is not set, and it is read that way", edit},
		{want.AllowRollup && !have.AllowRollup, "allow_rollup_hdrs is not set, and it is written that way", edit},
		{want.AllowMsgTTL && !have.AllowMsgTTL, "allow_msg_ttl is not set, and messages must expire each by itself", edit},
		{(want.SubjectDeleteMarkerTTL > 0) != (have.SubjectDeleteMarkerTTL > 0),
			fmt.Sprintf("subject_delete_marker_ttl is %s, want %s", have.SubjectDeleteMarkerTTL, want.SubjectDeleteMarkerTTL), edit},
	} {
		if s.wrong {
			return &ConfigError{Stream: have.Name, What: s.what, remedy: s.remedy}
		}
	}
	return nil
}
