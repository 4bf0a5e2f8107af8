// Package results tests, through the public API alone, that typed programs get the right results: with values of
// all kinds, expiry, timers, idle sources, calendars and lookups. It has no code but its tests.
package results
