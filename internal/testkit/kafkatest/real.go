//go:build unix

package kafkatest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/kafkatest/broker"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// shared is the broker of the tests without settings. The first of them starts it.
var shared struct {
	sync.Mutex
	allowed bool
	*process
}

// Main is the TestMain of a package whose tests share a real broker. Without it each test starts its own.
func Main(m *testing.M) { os.Exit(Sharing{m}.Run()) }

// Sharing is Main for a TestMain that does more: goleak.VerifyTestMain(kafkatest.Sharing{M: m}).
type Sharing struct{ M *testing.M }

// Run runs the tests, ends their broker, and returns the exit status.
func (s Sharing) Run() int {
	shared.allowed = true
	status := s.M.Run()
	if shared.process != nil {
		if err := shared.end(); err != nil {
			fmt.Fprintln(os.Stderr, "kafkatest:", err)
			return 1
		}
	}
	return status
}

// Real returns a real Kafka, for a system test. If the test leaves the shared broker dead or frozen,
// the next one brings it back.
func Real(t testing.TB, o Options) *Broker {
	t.Helper()
	suite.Uses(t, "Kafka")
	p, err := obtain(t, o.Settings)
	started(t, err)
	b := &Broker{t: t, server: p, Addr: p.Addr(), access: []kgo.Opt{kgo.SeedBrokers(p.Addr())}}
	switch o.Security {
	case SASL:
		b.Addr = p.Listener("LOGIN")
	case MutualTLS:
		b.Addr = p.Listener("MUTUAL")
	}
	return b.connect()
}

func obtain(t testing.TB, settings map[string]string) (p *process, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*patience) // Maven may download
	defer cancel()
	if len(settings) > 0 || !shared.allowed {
		if p, err = launch(ctx, settings); err == nil {
			t.Cleanup(func() { must.Do(t, p.end()) })
		}
		return p, err
	}
	shared.Lock()
	defer shared.Unlock()
	if shared.process == nil {
		shared.process, err = launch(ctx, nil)
		return shared.process, err
	}
	select {
	case <-shared.Ended():
		err = shared.Restart(ctx)
	default:
		shared.Thaw()
	}
	return shared.process, err
}

// started ends the test if Kafka could not be started.
func started(t testing.TB, err error) {
	t.Helper()
	switch {
	case errors.Is(err, broker.ErrMissing):
		suite.Lacks(t, err.Error())
	case errors.Is(err, context.DeadlineExceeded):
		suite.OutOfTime(t, "%v", err)
	case err != nil:
		t.Fatalf("kafkatest: %v", err)
	}
}

// A process is a broker with its janitor.
type process struct {
	*broker.Process
	dir   string
	sweep func() error
}

func launch(ctx context.Context, settings map[string]string) (*process, error) {
	dir, err := os.MkdirTemp("", "askback-kafka-")
	if err != nil {
		return nil, err
	}
	sweep, err := janitor.Start(`[ ! -e "$1/pid" ] || kill -KILL "$(cat "$1/pid")"; `+janitor.Remove, dir)
	if err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	cert, key := Certificate()
	oneLine := func(pem []byte) string { return strings.ReplaceAll(string(pem), "\n", `\n`) }
	const scram = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
	o := broker.Options{
		Cheap:     true,
		Listeners: map[string]string{"LOGIN": "SASL_SSL", "MUTUAL": "SSL"},
		Settings: map[string]string{
			"ssl.keystore.type": "PEM", "ssl.keystore.certificate.chain": oneLine(cert), "ssl.keystore.key": oneLine(key),
			"ssl.truststore.type": "PEM", "ssl.truststore.certificates": oneLine(cert),
			"listener.name.mutual.ssl.client.auth": "required",

			"sasl.enabled.mechanisms":                            "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
			"listener.name.login.oauthbearer.sasl.jaas.config":   `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`,
			"listener.name.login.scram-sha-256.sasl.jaas.config": scram,
			"listener.name.login.scram-sha-512.sasl.jaas.config": scram,
			"listener.name.login.plain.sasl.jaas.config":         fmt.Sprintf("org.apache.kafka.common.security.plain.PlainLoginModule required user_%s=%q;", User, Password),

			"authorizer.class.name":          "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"allow.everyone.if.no.acl.found": "true",
			"super.users":                    "User:ANONYMOUS",
		},
	}
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		o.Format = append(o.Format, "--add-scram", fmt.Sprintf("%s=[name=%s,password=%s]", mechanism, User, Password))
	}
	maps.Copy(o.Settings, settings)
	p, err := broker.Start(ctx, dir, o)
	if err != nil {
		return nil, errors.Join(err, sweep())
	}
	return &process{p, dir, sweep}, nil
}

// Truncate restarts a real broker with only the first batch of a partition, as after a power cut.
func (b *Broker) Truncate(topic string, partition int) {
	b.t.Helper()
	b.Kill()
	segments, err := filepath.Glob(filepath.Join(b.server.(*process).dir, "*", fmt.Sprint(topic, "-", partition), "*.log"))
	if must.Do(b.t, err); len(segments) != 1 {
		b.t.Fatalf("kafkatest: the partition has the segments %q, want one", segments)
	}
	log, err := os.ReadFile(segments[0])
	must.Do(b.t, err)
	must.Do(b.t, os.Truncate(segments[0], 12+int64(binary.BigEndian.Uint32(log[8:])))) // offset, length, the rest
	b.Restart()
}

func (p *process) end() error {
	p.Kill()
	return p.sweep()
}
