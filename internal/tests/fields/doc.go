// Package fields runs one table of Go types through all formats and PostgreSQL. Each keeps a field exactly, or refuses
// it by its name. Only of unexported data that it cannot reach may it just warn.
package fields
