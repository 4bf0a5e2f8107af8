package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A Config names a Kafka cluster, and how to log in to it.
type Config struct {
	// Brokers are the addresses, host:port, by which the cluster is found.
	Brokers []string
}

// check refuses settings that cannot work. It does no I/O.
func (c Config) check() error {
	if len(c.Brokers) == 0 {
		return errors.New("kafka: Config.Brokers is empty: name a broker as host:port")
	}
	return nil
}

// client returns a client of the cluster, which connects when it is first used.
func (c Config) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.Brokers...)}, options...)...)
}
