//go:build unix

package natstest

import "github.com/askback/askback/internal/testkit/must"

// Pause stops the server where it stands, and returns when nothing in it moves any more. Kill ends it.
func (s *Server) Pause() { must.Do(s.t, s.process.Freeze()) }
