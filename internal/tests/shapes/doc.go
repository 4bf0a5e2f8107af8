// Package shapes tests package shape against the values that package state stores.
package shapes
