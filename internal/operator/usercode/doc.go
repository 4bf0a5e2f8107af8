// Package usercode finds mistakes in the bolts, spouts, readers and writers of a program that the compiler cannot find:
//
//   - a method that looks like an optional one, and that the runtime would never call (methods.go, misnamed.go);
//   - an optional method that a decorator hides (hidden.go);
//   - a factory that returns the same instance again (shared.go).
//
// It also tells whether a bolt has a place in which to keep the bytes of its tuples (bytes.go). The types of the
// library itself pass every check.
package usercode
