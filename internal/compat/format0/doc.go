// Package format0 holds stores that commit 3665355 wrote and was killed over, and tests that resume
// them with the same topologies in today's API. testdata/write.sh writes them anew.
package format0
