package natslog

import (
	"encoding/json"
	"strings"

	"github.com/askback/askback/msgid"
)

// These functions interpret the stream of a local run whose server has not started.

// TopologyOf returns the topology whose log a stream is; "" if it is no log.
func TopologyOf(stream string, subjects []string) string {
	parts := strings.Split(strings.Join(subjects, " "), ".")
	if len(parts) != 4 || parts[2] != "log" || stream != StreamName(parts[0], parts[1]) {
		return ""
	}
	return parts[1]
}

// TaskOf returns the task whose entries a subject of a log has, and the Life.Instance of that task.
// It reports false for the subject of a file.
func TaskOf(subject string) (task msgid.Alias, instance string, ok bool) {
	parts := strings.Split(subject, ".")
	if len(parts) != 5 && len(parts) != 6 || strings.Contains(subject, filesMark) {
		return task, "", false
	}
	if len(parts) == 6 {
		instance = parts[3]
	}
	task, err := msgid.ParseAlias(strings.Join(parts[len(parts)-2:], "."))
	return task, instance, err == nil
}

// LifeOf returns the Life in the metadata of a log; the zero one if it cannot be read, which Open reports.
func LifeOf(metadata map[string]string) Life {
	var life Life
	if err := json.Unmarshal([]byte(metadata[lifeKey]), &life); err != nil {
		return Life{}
	}
	return life
}

// SetLife replaces the Life in the metadata of a log.
func SetLife(metadata map[string]string, life Life) { life.into(metadata) }
