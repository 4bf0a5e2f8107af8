// Package habits has no code but its tests: spouts and bolts that are written as a user of Storm would write them. Each
// gives the right result, or fails with its cause.
package habits
