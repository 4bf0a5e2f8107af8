// Package display tests what the web UI shows of real programs: the names of what their connectors read and write,
// their internal steps, and the rates of their sources.
package display
