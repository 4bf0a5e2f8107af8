package metrics

import "github.com/askback/askback/internal/cluster"

var expiries = newSet(nil,
	some("askback_expiry_timestamp_seconds",
		"When a certificate or credentials expire, in seconds since 1970. The kinds are authority, certificate, "+
			"credentials and http. Each process has its own; nimbus also those of the servers, and of the users "+
			"who have sent it a request.",
		"kind,name", func(all []cluster.Expiry, emit emit) {
			for _, e := range cluster.Earliest(all) {
				emit(timestamp(e.At), string(e.Kind), e.Name)
			}
		}),
)
