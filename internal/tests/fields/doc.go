// Package fields tests that each format keeps the fields of a struct, refuses them, or warns that it loses them.
package fields
