package core

import "github.com/askback/askback/internal/cluster"

func badRequest(format string, args ...any) error {
	return cluster.CodeBadRequest.Errorf(format, args...)
}
func notFound(format string, args ...any) error {
	return cluster.CodeNotFound.Errorf(format, args...)
}
func conflict(format string, args ...any) error {
	return cluster.CodeConflict.Errorf(format, args...)
}

// unavailable is a refusal after which the same may be asked again.
func unavailable(format string, args ...any) error {
	return cluster.CodeUnavailable.Errorf(format, args...)
}
