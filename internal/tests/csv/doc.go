// Package csv tests format.CSV as sources and sinks use it. It has no code but its tests.
package csv
