package natscheck

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

// Redact returns URLs of servers without users, passwords and tokens. It does not parse them: a password that makes
// a URL invalid is a secret too.
func Redact(urls string) string {
	parts := strings.Split(urls, "://")
	for i, part := range parts {
		if at := strings.LastIndexByte(part, '@'); at >= 0 {
			parts[i] = "xxxxx" + part[at:]
		}
	}
	return strings.Join(parts, "://")
}

// Refusal adds the remedy to an error of nats.Connect, and takes secrets of the URLs out of it.
func Refusal(urls string, err error) error {
	var invalid *url.Error
	var unknown x509.UnknownAuthorityError
	var refused x509.CertificateInvalidError
	switch {
	case errors.As(err, &invalid) && strings.Contains(urls, "@"):
		return errors.New("the URL is invalid: percent-encode its password, or use a credentials file")
	case errors.As(err, &unknown):
		return fmt.Errorf("%w; name the file with the present certificate of the server's authority (--ca)", err)
	case errors.As(err, &refused) && refused.Reason == x509.Expired:
		return fmt.Errorf("%w; renew the server's certificate, such as by \"askback auth renew DIR\", and send "+
			"it SIGHUP", err)
	case errors.Is(err, nats.ErrSecureConnWanted):
		return fmt.Errorf("%w: the server has no TLS, which tls:// and --ca ask for", err)
	}
	return err
}

// Denied returns the connection's last error if that is a subject which its user may not use, else nil. A request to such
// a subject is not refused: it gets no answer.
func Denied(nc *nats.Conn) error { return Denial(nc.LastError()) }

// Denial returns an error with its remedy if it is about a subject which the user may not use, else nil.
func Denial(err error) error {
	if errors.Is(err, nats.ErrPermissionViolation) {
		return fmt.Errorf("%w; give the user that permission, or take other credentials", err)
	}
	return nil
}

// ReadCredentials returns the JWT and the seed of a credentials file. No error has anything of the file in it.
func ReadCredentials(file string) (token, seed string, err error) {
	if strings.Contains(file, "\n") || strings.Contains(file, "-----BEGIN") || nkeys.IsValidEncoding([]byte(file)) {
		return "", "", errors.New("want the name of a credentials file, not what is in it")
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", "", err
	}
	// The parser takes any text for a JWT, and the client would send it: a private key, for one.
	if token, err = nkeys.ParseDecoratedJWT(text); err == nil {
		_, err = jwt.DecodeUserClaims(token)
	}
	if err != nil {
		return "", "", fmt.Errorf("%s has no JWT of a user: want a .creds file, with a JWT and a seed", file)
	}
	pair, err := nkeys.ParseDecoratedUserNKey(text)
	if err != nil {
		return "", "", fmt.Errorf("%s has no user's key: %w", file, err)
	}
	defer pair.Wipe()
	key, err := pair.Seed()
	return token, string(key), err
}

// ValidDomain reports whether a JetStream domain can have that name, which is one token of a subject.
func ValidDomain(name string) bool { return name != "" && !strings.ContainsAny(name, " \t\r\n\f.*>") }

// ValidFilter reports whether a subject has tokens between dots, and ">" only as the last one.
func ValidFilter(subject string) bool {
	tokens := strings.Split(subject, ".")
	return !strings.ContainsAny(subject, " \t\r\n") && !slices.Contains(tokens, "") && !slices.Contains(tokens[:len(tokens)-1], ">")
}
