package withhold

import (
	"encoding/json"
	"fmt"
	"regexp"
	"time"
)

// GivenUp is the message of the log entry for a tuple that is dropped, or becomes a dead letter.
const GivenUp = "tuple given up"

// publicEntries are the messages of a worker's log that anyone may read, each with its public fields.
// The program shares that log, and may print anything besides.
var publicEntries = map[string][]string{
	"worker begins":                      {"slot", "tasks", "revision"},
	"worker ends":                        nil,
	"order refused":                      {"revision"},
	"task begins":                        nil,
	"task begins again":                  nil,
	"task has left":                      nil,
	"task recovered":                     nil,
	"task failed, will restart":          {"in"},
	"standby begins":                     nil,
	"standby has left":                   nil,
	"problem":                            {"kind"},
	"problem over":                       {"kind"},
	"stuck":                              {"call"},
	"unsaved state?":                     {"field"},
	"transport":                          {"event"},
	"line broken":                        nil,
	"line restored":                      nil,
	"the JWT was renewed":                {"expires"},
	"the JWT cannot be renewed yet":      {"expires"},
	"denied by the server's permissions": nil,
	GivenUp:                              {"id", "given up so far"},
}

// An entry is what each line of a worker's logger has.
type entry struct {
	Level string    `json:"level"`
	Time  time.Time `json:"ts"`
	Msg   string    `json:"msg"`
	Task  string    `json:"task,omitempty"`
}

var (
	level = regexp.MustCompile(`^(debug|info|warn|error|dpanic|panic|fatal)$`)
	alias = regexp.MustCompile(`^[\w-]+\.\d+$`)
)

// entryOf returns the entry in a line, and false if the line is other output.
func entryOf(line []byte) (entry, bool) {
	var e entry
	err := json.Unmarshal(line, &e)
	return e, err == nil && !e.Time.IsZero() && level.MatchString(e.Level)
}

// IsEntry reports whether a line of a worker's output has the form of its logger.
func IsEntry(line []byte) bool {
	_, is := entryOf(line)
	return is
}

// LogLine returns what is public of a line of a worker's output, with a line break. Of an entry that is
// its level, time and task, and what publicEntries lists. Of other output it is nothing.
func LogLine(line []byte) []byte {
	e, is := entryOf(line)
	if !is {
		return []byte("output of the program " + Note + "\n")
	}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(line, &fields) // entryOf has decoded it
	for _, name := range []string{"level", "ts", "msg", "task"} {
		delete(fields, name)
	}
	names, listed := publicEntries[e.Msg]
	if !listed {
		e.Msg = Note
	}
	if !alias.MatchString(e.Task) {
		e.Task = ""
	}
	open, _ := json.Marshal(e) // what was decoded can be encoded
	open = open[:max(0, len(open)-1)]
	for _, name := range names {
		if value, has := fields[name]; has {
			open = fmt.Appendf(open, ",%q:%s", name, value)
			delete(fields, name)
		}
	}
	if listed && len(fields) > 0 {
		open = fmt.Appendf(open, `,"more":%q`, Note)
	}
	return append(open, "}\n"...)
}
