package natschan

import (
	"hash/crc32"
	"net"
	"slices"
	"strings"
	"sync/atomic"
)

// preferred returns URL in an order that depends only on its servers and the topology.
func (c *Config) preferred() string {
	servers := strings.Split(strings.ReplaceAll(c.URL, " ", ""), ",")
	slices.Sort(servers)
	first := crc32.ChecksumIEEE([]byte(c.Topology)) % uint32(len(servers))
	return strings.Join(slices.Concat(servers[first:], servers[:first]), ",")
}

// A hastyDialer soon gives up its first server. The host of the preferred one may be the very one
// whose tasks this process is to replace.
type hastyDialer struct{ tried atomic.Bool }

func (d *hastyDialer) Dial(network, address string) (net.Conn, error) {
	timeout := connectTimeout
	if !d.tried.Swap(true) {
		timeout /= 10
	}
	return net.DialTimeout(network, address, timeout)
}
