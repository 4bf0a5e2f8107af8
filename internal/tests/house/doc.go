// Package house tests the structure of the repository: the order of imports, the dependencies, the
// public API, the texts of errors, and that the manual matches the code.
package house
