package view

import "github.com/askback/askback/internal/base/build"

// A Version is a program of Askback: askback version.
type Version struct {
	Build    Build  `json:"build"`
	Runtime  string `json:"runtime"`  // version of the messages of a cluster: programs whose runtime differs refuse each other
	Format   int    `json:"format"`   // of stored data: the program writes this one, and reads all up to it
	Platform string `json:"platform"` // operating system and processor
}

// A Build identifies the Askback in a program.
type Build struct {
	Version string `json:"version"`          // of the module; "unknown" if the program does not know it
	Commit  string `json:"commit,omitempty"` // its first 12 digits; left out if the program does not know it
	Go      string `json:"go_version"`
}

func (b Build) String() string { return build.Build(b).String() }
