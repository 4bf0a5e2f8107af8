package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
)

// A secretError is that of a function of the Config.
type secretError struct {
	what string
	err  error
}

func (e *secretError) Error() string { return "read " + e.what + ": " + e.err.Error() }
func (e *secretError) Unwrap() error { return e.err }

// A handshakeError does not unwrap, since franz-go would replace one that is an io.EOF.
type handshakeError struct {
	broker string
	err    error
}

func (e *handshakeError) Error() string {
	return "TLS handshake with " + e.broker + ": " + e.err.Error()
}

// explain returns an error of the client with what was done ("read topic orders") and a remedy. It
// is an outage if the cluster or its operator can end it while the topology runs: so are refused
// credentials and missing ACLs. It is permanent if only another program can, and neither if it is
// unknown. Nil stays nil, and so does an error that is classified already.
func (c Config) explain(doing string, err error) error {
	if err == nil || bolt.IsOutage(err) || bolt.IsPermanent(err) {
		return err
	}
	class, remedy := c.classify(err)
	if remedy != "" {
		remedy = "; " + remedy
	}
	if errors.Is(err, io.EOF) { // which must not be taken for the end of an input
		err = errors.New(err.Error())
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		err = failure.Declare(err, code.Message)
	}
	return class(failure.Declare(fmt.Errorf("kafka: %s: %w%s", doing, err, remedy), "kafka", remedy))
}

func (c Config) classify(err error) (class func(error) error, remedy string) {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		if known, ok := codes[code]; ok {
			return known.class, known.remedy
		} else if code.Retriable {
			return bolt.Outage, ""
		}
		return func(err error) error { return err }, ""
	}
	if e, ok := errors.AsType[*handshakeError](err); ok {
		return bolt.Outage, handshakeRemedy(e.err)
	}
	switch text := err.Error(); {
	case errors.Is(err, errExposed):
		return bolt.Permanent, "set Config.TLS, or declare Config.Plaintext"
	case is[*secretError](err):
		return bolt.Outage, ""
	case strings.Contains(text, "remote error: tls:"): // TLS 1.3 refuses a client after its handshake
		return bolt.Outage, "give Config.Certificate and Config.Key that the broker trusts"
	case strings.Contains(text, "OAUTHBEARER authentication failed"):
		return bolt.Outage, "check the token of Config.SASL"
	case lacksRequest(err):
		return bolt.Permanent, lackRemedy
	case is[*kgo.ErrFirstReadEOF](err), strings.Contains(text, "ApiVersions"), strings.Contains(text, "tls alert"):
		return bolt.Outage, c.closedRemedy()
	case errors.Is(err, io.EOF) && c.SASL != nil: // as some brokers refuse a login
		return bolt.Outage, "the broker closed the connection; if this lasts, check the user and the password or token of Config.SASL"
	case errors.Is(err, io.EOF):
		return bolt.Outage, "the broker closed the connection"
	case is[*net.DNSError](err), errors.Is(err, syscall.ECONNREFUSED):
		return bolt.Outage, "check that the broker runs, and that Config.Brokers and its advertised.listeners name it rightly"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return bolt.Outage, "a broker does not answer"
	}
	// Most errors of the client's connections have no exported type.
	return bolt.Outage, ""
}

const lackRemedy = "the brokers lack this request: upgrade them, or take a tier of the service that has it"

// lacksRequest reports whether the brokers do not have a request.
func lacksRequest(err error) bool {
	return err != nil && (errors.Is(err, kerr.UnsupportedVersion) || strings.Contains(err.Error(), "broker is too old") || strings.Contains(err.Error(), "request key is unknown"))
}

// untold reports whether an error of DescribeConfigs means that this user will not learn the settings.
func untold(err error) bool {
	code, _ := errors.AsType[*kerr.Error](err)
	return lacksRequest(err) || code == kerr.TopicAuthorizationFailed || code == kerr.ClusterAuthorizationFailed || code == kerr.InvalidRequest || code == kerr.PolicyViolation
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// codes are the brokers' errors that have a remedy.
var codes = map[*kerr.Error]struct {
	class  func(error) error
	remedy string
}{
	kerr.SaslAuthenticationFailed:           {bolt.Outage, "check the user and the password or token of Config.SASL"},
	kerr.UnsupportedSaslMechanism:           {bolt.Permanent, "set Config.SASL to one of the broker's sasl.enabled.mechanisms"},
	kerr.IllegalSaslState:                   {bolt.Permanent, "the broker's listener takes no SASL: leave Config.SASL out, or name the port of one that does"},
	kerr.TopicAuthorizationFailed:           {bolt.Outage, "grant the user an ACL on the topic: Read for a source, Write for a sink"},
	kerr.GroupAuthorizationFailed:           {bolt.Outage, "grant the user the ACL Read on the group"},
	kerr.TransactionalIDAuthorizationFailed: {bolt.Outage, "grant the user the ACL Write on the transactional id"},
	kerr.ClusterAuthorizationFailed:         {bolt.Outage, "grant the user the ACL on the cluster; before Kafka 2.8 a sink needs IdempotentWrite"},
	kerr.UnknownTopicOrPartition:            {bolt.Outage, "create the topic, or correct its name"},
	kerr.InvalidTopicException:              {bolt.Permanent, "correct the topic's name"},
	kerr.UnsupportedVersion:                 {bolt.Permanent, lackRemedy},
	kerr.UnsupportedCompressionType:         {bolt.Permanent, "the brokers cannot serve the topic's compression: upgrade them, or have the producers use gzip"},
	kerr.UnknownServerError:                 {bolt.Outage, "see the broker's log"},
}

func handshakeRemedy(err error) string {
	switch {
	case is[*tls.CertificateVerificationError](err):
		return "set Config.CA to the certificate that signs the broker's, and Config.ServerName if that has another name than its host"
	case strings.Contains(err.Error(), "remote error: tls:"):
		return "give Config.Certificate and Config.Key that the broker trusts"
	case errors.Is(err, context.DeadlineExceeded):
		return "the broker does not answer"
	}
	return "if the broker's listener has no TLS, name the port of one that has, or declare Config.Plaintext"
}

// closedRemedy is for a broker that closes a connection without a word.
func (c Config) closedRemedy() string {
	var missing []string
	if !c.usesTLS() {
		missing = append(missing, "Config.TLS")
	} else if c.Certificate == nil {
		missing = append(missing, "Config.Certificate")
	}
	if c.SASL == nil {
		missing = append(missing, "Config.SASL")
	}
	if len(missing) == 0 {
		return ""
	}
	return "if this lasts, the broker may require " + strings.Join(missing, " or ")
}
