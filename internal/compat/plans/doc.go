// Package plans has only tests. They pin the versions that logs name, and say which changes of a program keep its version.
package plans
