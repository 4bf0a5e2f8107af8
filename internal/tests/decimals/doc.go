// Package decimals tests package decimal against PostgreSQL, and its values in the keys and the state of jobs.
package decimals
