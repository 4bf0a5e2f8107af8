package natscheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
)

// A release is the major, minor and patch number of a server.
type release [3]int

// A bypass is a known way around the permissions of a server.
type bypass struct {
	how    string
	mended []release // in each line of releases that got the correction, the oldest first
}

// bypasses has the gravest first. The first is from https://advisories.nats.io. The second is from the server's
// source, whose isReservedReply now refuses all subjects of JetStream.
var bypasses = []bypass{
	{"in several ways (NATS advisories 2026-12, -15, -17 and -18)", []release{{2, 11, 16}, {2, 12, 7}, {2, 14, 0}}},
	{"by naming JetStream's API as the subject of a reply", []release{{2, 14, 10}, {2, 15, 3}}},
}

// sound names the releases that have none of the bypasses.
const sound = "2.14.10 or a later 2.14, or by 2.15.3 or newer"

// Bypass returns ErrTooOld if the server asks for credentials, and its version is known not to enforce all
// permissions; else nil. The roles of a secured cluster rest on these.
func Bypass(nc *nats.Conn) error {
	version := nc.ConnectedServerVersion()
	var r release
	_, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d.%d", &r[0], &r[1], &r[2])
	if err != nil || !nc.AuthRequired() {
		return nil
	}
	for _, b := range bypasses {
		if b.affects(r) {
			return fmt.Errorf("%w: %s has version %.40s, in which a user can get around permissions %s; "+
				"replace it by %s", ErrTooOld, Redact(nc.ConnectedUrl()), version, b.how, sound)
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
