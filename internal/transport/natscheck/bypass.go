package natscheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
)

// A release is the major, minor and patch number of a server.
type release [3]int

// A bypass is a known way around the permissions of a server. The source is https://advisories.nats.io.
type bypass struct {
	who, advisories string
	mended          []release // in each line of releases that got the correction, the oldest first
}

// bypasses has the gravest first.
var bypasses = []bypass{
	{"any user", "2026-12, 2026-15, 2026-17 and 2026-18", []release{{2, 11, 16}, {2, 12, 7}, {2, 14, 0}}},
	{"a leaf node or a client of MQTT", "2026-20, 2026-21 and 2026-26", []release{{2, 12, 12}, {2, 14, 3}}},
}

// sound names the releases that have none of the bypasses.
const sound = "2.12.12 or a later 2.12, or by 2.14.3 or newer"

// Bypass returns a warning if the server asks for credentials, and its version is known not to enforce all
// permissions; else nil. Such a server works, so this is no reason to refuse it.
func Bypass(nc *nats.Conn) error {
	version := nc.ConnectedServerVersion()
	var r release
	_, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d.%d", &r[0], &r[1], &r[2])
	if err != nil || !nc.AuthRequired() {
		return nil
	}
	for _, b := range bypasses {
		if b.affects(r) {
			return fmt.Errorf("%s has version %.40s, in which %s can get around permissions (NATS advisories %s); "+
				"replace it by %s", Redact(nc.ConnectedUrl()), version, b.who, b.advisories, sound)
		}
	}
	return nil
}

func (b bypass) affects(r release) bool {
	for _, mended := range b.mended {
		if mended[0] == r[0] && mended[1] == r[1] {
			return r[2] < mended[2]
		}
	}
	newest := b.mended[len(b.mended)-1]
	return slices.Compare(r[:], newest[:]) < 0
}
