package inventory

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"strings"

	"github.com/askback/askback/internal/checkpoint/natslog"
)

// A Kind is what a stream holds.
type Kind uint8

// The kinds. Streams of any other are not looked at.
const (
	foreign   Kind = iota
	Log            // the task log of a topology
	Savepoint      // a restore point, or what a stop has left
	Journal        // what a webhook has acknowledged
)

// settings are a stream's configuration, as the server stores it.
type settings struct {
	text []byte

	Name        string
	Created     string
	Description string
	Subjects    []string
	Metadata    map[string]string
}

// parseSettings reports false unless the text is the configuration of the stream.
func parseSettings(stream string, text []byte) (settings, bool) {
	s := settings{text: text}
	err := json.Unmarshal(text, &s)
	return s, err == nil && s.Name == stream
}

func (s settings) kind() Kind {
	switch {
	case natslog.TopologyOf(s.Name, s.Subjects) != "":
		return Log
	case strings.HasPrefix(s.Description, "Askback: journal"):
		return Journal
	case isSavepoint(s.Name):
		return Savepoint
	}
	return foreign
}

// isSavepoint reports whether a stream has a name of package natsstore.
func isSavepoint(stream string) bool { return strings.Count(stream, "~") == 2 }

// withLife returns the settings of a log with another Life.
func (s settings) withLife(life natslog.Life) settings {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(s.text, &fields) // parseSettings has read it
	if s.Metadata == nil {
		s.Metadata = map[string]string{}
	}
	natslog.SetLife(s.Metadata, life)
	fields["metadata"], _ = json.Marshal(s.Metadata)
	s.text, _ = json.Marshal(fields)
	return s
}

// settingsFiles are the two files of a stream's settings; nil where one is missing.
type settingsFiles struct{ text, sum []byte }

func (f folder) readSettings() (settingsFiles, error) {
	text, textErr := os.ReadFile(f.settings())
	sum, sumErr := os.ReadFile(f.checksum())
	return settingsFiles{text, sum}, errors.Join(unlessMissing(textErr), unlessMissing(sumErr))
}

// sumOf returns the content of the checksum's file for a text.
func (f folder) sumOf(text []byte) []byte {
	return hex.AppendEncode(nil, newChecker(f.name()).sum(text))
}

// covers reports whether the checksum's file is that of a text.
func (f folder) covers(files settingsFiles, text []byte) bool {
	return bytes.Equal(files.sum, f.sumOf(text))
}

// trueSettings returns the settings of a stream, given its files and the inventory's copy. It reports
// false if neither shows them.
//
// The server replaces the text, and then its checksum. If the checksum is that of the copy, the text is
// damaged or was never acknowledged, and the copy is right either way.
func (f folder) trueSettings(files settingsFiles, copied []byte) (settings, bool) {
	if copied != nil && f.covers(files, copied) {
		return parseSettings(f.name(), copied)
	}
	return parseSettings(f.name(), files.text)
}

func (f folder) writeSettings(s settings) error {
	if err := os.MkdirAll(f.messages(), 0o700); err != nil {
		return err
	}
	if err := replaceFile(f.settings(), s.text); err != nil {
		return err
	}
	return replaceFile(f.checksum(), f.sumOf(s.text))
}
