package core

import "time"

// A server is a NATS server through which signs of life may come. One that is frozen, or cut off, keeps its connections open,
// so its clients are silent until they have noticed it and connected to another.
type server struct {
	heard bool          // since the clock went on last
	last  moment        // when it was heard last
	quiet time.Duration // for so long it has been waited for
}

// serverPatience is how long a server is waited for. Its clients leave it after three seconds. Then they have
// Config.MostDetection to be heard again, which allows for a vain attempt to connect to it once more.
const serverPatience = 4 * time.Second

// ServerHeard must be called for each message that nimbus has sent to itself through a server, and once for each server
// that it learns of. From then on nobody is silent while that server is, for serverPatience at most.
func (c *Core) ServerHeard(name string) {
	c.clock.servers[name] = &server{heard: true, last: c.clock.now}
}

// ServerClosed must be called when a server has closed or refused a connection. Its clients know that at once, so it is
// not waited for.
func (c *Core) ServerClosed(name string) { delete(c.clock.servers, name) }

// heardServers reports whether all servers were heard since it last reported so. It gives up those that it has waited for
// long enough.
func (c *Core) heardServers(passed time.Duration) bool {
	all := true
	for name, s := range c.clock.servers {
		if s.heard {
			continue
		}
		if s.quiet += passed; s.quiet < serverPatience {
			all = false
			continue
		}
		delete(c.clock.servers, name)
		c.RestartDetection()
	}
	if all {
		for _, s := range c.clock.servers {
			s.heard = false
		}
	}
	return all
}
