package natsstore

import (
	"strings"

	"github.com/askback/askback/internal/savepoint"
)

// HasSubject reports whether a store keeps a block under a subject.
func HasSubject(block []byte, subject string) bool {
	return strings.HasSuffix(subject, "."+tokenOf(savepoint.StepOf(block)))
}
