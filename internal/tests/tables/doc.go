// Package tables tests package table: random queries against a recomputation after every round, with
// kills, deploys and rescales, and what is refused.
package tables
