// Package kafka reads and writes Kafka topics, each record exactly once. The manual is
// docs/connect/kafka.md.
package kafka
