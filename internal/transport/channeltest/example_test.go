package channeltest_test

import (
	"testing"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport/channeltest"
	"github.com/askback/askback/internal/transport/natschan"
)

// A transport's package has a test such as this one.
func ExampleRun() {
	_ = func(t *testing.T, startServer func(*testing.T) (url string)) {
		channeltest.Run(t, func(t *testing.T) channeltest.Network {
			url := startServer(t)
			return channeltest.Network{Dial: func(prefix, topology string) (channel.Transport, error) {
				return natschan.Dial(natschan.Config{URL: url, Prefix: prefix, Topology: topology})
			}}
		})
	}
}
