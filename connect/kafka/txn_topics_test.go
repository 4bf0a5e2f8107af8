//go:build unix

package kafka_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestPositionsKeepAllowedSettings(t *testing.T) {
	t.Parallel()
	settings := map[string]string{"cleanup.policy": "compact", "segment.bytes": "16777216", "delete.retention.ms": "600000"}
	for _, rejected := range [][]string{{}, {"segment.bytes"}, {"delete.retention.ms"}, {"segment.bytes", "delete.retention.ms"}} {
		l := newSinkLab(t, fakeOf(t, 1))
		l.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.PolicyViolation, Count: -1, When: func(r kmsg.Request) bool {
			return slices.ContainsFunc(r.(*kmsg.CreateTopicsRequest).Topics[0].Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool {
				return slices.Contains(rejected, c.Name)
			})
		}})
		claimSinkTask(l, l.sink(), 0, "")
		got, want := map[string]string{}, maps.Clone(settings)
		maps.DeleteFunc(want, func(name, _ string) bool { return slices.Contains(rejected, name) })
		for _, c := range must.Get(l.Admin().DescribeTopicConfigs(t.Context(), l.positions))[0].Configs {
			if value, ours := settings[c.Key]; ours && c.MaybeValue() == value {
				got[c.Key] = value
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("the broker rejects %q, and the topic has %v; want %v", rejected, got, want)
		}
	}
}

func TestRightToWriteOnFake(t *testing.T) {
	t.Parallel()
	claimsNeedWrite(newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{Security: kafkatest.SASL, Fake: []kfake.Opt{kfake.EnableACLs()}})))
}

func TestRightToWriteOnKafka(t *testing.T) {
	suite.System(t)
	t.Parallel()
	claimsNeedWrite(newSinkLab(t, kafkatest.Real(t, kafkatest.Options{Security: kafkatest.SASL})))
}

// A task on probation claims, and writes nothing.
func claimsNeedWrite(l *sinkLab) {
	cert, _ := kafkatest.Certificate()
	config := l.config()
	config.CA, config.SASL = constant(string(cert)), kafka.Plain(kafkatest.User, constant(kafkatest.Password))
	sink := func() *kafka.Producer[string] {
		return kafka.Sink(config, format.Text(), l.topic).Positions(l.positions).IDPrefix(l.name)
	}
	grant := func(acls *kadm.ACLBuilder, pattern kadm.ACLPattern, operations ...kadm.ACLOperation) {
		must.Get(l.Admin().CreateACLs(l.t.Context(), acls.Operations(operations...).ResourcePatternType(pattern).Allow("User:"+kafkatest.User).AllowHosts()))
	}
	refused := func(p *kafka.Producer[string], texts ...string) {
		l.t.Helper()
		var err error
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) { // the broker learns of an ACL later
			s := openSinkTask(l, p, 0)
			_, err = s.Claim(l.t.Context())
			if _ = s.Close(); err != nil && hasAll(err.Error(), texts) {
				break
			}
		}
		l.fails(err, bolt.IsOutage, texts...)
	}
	l.Create(l.positions, 1, "cleanup.policy=compact")
	grant(kadm.NewACLs().TransactionalIDs(l.name), kadm.ACLPatternPrefixed, kadm.OpWrite)
	grant(kadm.NewACLs().Topics(l.topic, l.positions), kadm.ACLPatternLiteral, kadm.OpRead, kadm.OpDescribeConfigs)
	refused(sink(), "write to topic "+l.topic, "Write for a sink")
	refused(sink().AtLeastOnce(), "write to topic "+l.topic, "Write for a sink")
	grant(kadm.NewACLs().Topics(l.topic), kadm.ACLPatternLiteral, kadm.OpWrite)
	refused(sink(), "topic "+l.positions, "Read, Write and DescribeConfigs")
	grant(kadm.NewACLs().Topics(l.positions), kadm.ACLPatternLiteral, kadm.OpWrite)
	l.write(claimSinkTask(l, sink(), 0, ""), "1", "one")
	l.has("one")
}

// A broker may be too old to name the user's rights, or name none.
func TestRightsThatAreNotTold(t *testing.T) {
	t.Parallel()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Metadata.Int16(), 7)
	l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{Fake: []kfake.Opt{kfake.MaxVersions(versions)}}))
	must.Get(openSinkTask(l, l.sink().AtLeastOnce(), 0).Claim(t.Context()))

	l = newSinkLab(t, fakeOf(t, 1))
	resp := must.Get(kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), l.Client()))
	resp.Topics[0].AuthorizedOperations = 0
	l.Fake.ControlKey(kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		l.Fake.KeepControl()
		return resp, nil, true
	})
	must.Get(openSinkTask(l, l.sink().AtLeastOnce(), 0).Claim(t.Context()))
}
