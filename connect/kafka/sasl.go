package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Plain logs in by SASL/PLAIN. Password is called for each login.
func Plain(user string, password func() ([]byte, error)) sasl.Mechanism {
	return withPassword(user, password, plain.Plain(func(context.Context) (plain.Auth, error) {
		pass, err := secret("the password", password)
		return plain.Auth{User: user, Pass: pass}, err
	}))
}

// ScramSHA256 logs in by SASL/SCRAM-SHA-256. Password is called for each login.
func ScramSHA256(user string, password func() ([]byte, error)) sasl.Mechanism {
	return withPassword(user, password, scram.Sha256(scramAuth(user, password)))
}

// ScramSHA512 logs in by SASL/SCRAM-SHA-512. Password is called for each login.
func ScramSHA512(user string, password func() ([]byte, error)) sasl.Mechanism {
	return withPassword(user, password, scram.Sha512(scramAuth(user, password)))
}

// OAuthBearer logs in by SASL/OAUTHBEARER. Token is called for each login, also when a broker asks
// for a new one before the last expires. Extensions may be nil.
func OAuthBearer(token func(context.Context) ([]byte, error), extensions map[string]string) sasl.Mechanism {
	l := login{Mechanism: oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		text, err := secret("the token", func() ([]byte, error) { return token(ctx) })
		return oauth.Auth{Token: text, Extensions: extensions}, err
	})}
	if token == nil {
		l.invalid = errors.New("kafka: Config.SASL: OAUTHBEARER needs a function for the token")
	}
	return l
}

// A login is a mechanism of this package. Config.check reports it if it is invalid.
type login struct {
	sasl.Mechanism
	invalid error
}

func withPassword(user string, password func() ([]byte, error), m sasl.Mechanism) login {
	if user == "" || password == nil {
		return login{m, fmt.Errorf("kafka: Config.SASL: %s needs a user, and a function for the password", m.Name())}
	}
	return login{Mechanism: m}
}

func scramAuth(user string, password func() ([]byte, error)) func(context.Context) (scram.Auth, error) {
	return func(context.Context) (scram.Auth, error) {
		pass, err := secret("the password", password)
		return scram.Auth{User: user, Pass: pass}, err
	}
}

func secret(what string, read func() ([]byte, error)) (string, error) {
	text, err := read()
	if err == nil && len(text) == 0 {
		err = errors.New("it is empty")
	}
	if err != nil {
		return "", &secretError{what + " of Config.SASL", err}
	}
	return string(text), nil
}
