// Package history records the rates and the lags of a topology over the last hour, for the plots of the web UI.
//
// The leading nimbus has a Recorder for each topology, and a local run has its own. They add a sample on each
// Interval whether or not somebody looks, so the hour is there when a page is first opened. It is kept in memory only.
// The package has no clock and no goroutine.
//
// # Bounds
//
// A Recorder keeps 360 samples of at most 64 operators, sources first. A source takes 12 bytes a sample and another
// operator 4, so a topology takes less than 300 KiB. Beside that it keeps the last count of each of their tasks.
package history
