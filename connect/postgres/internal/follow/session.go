package follow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
)

// settings give a value the same text in the copy and in the log, whatever the role's defaults are.
var settings = map[string]string{
	"client_encoding": "UTF8", "datestyle": "ISO", "timezone": "UTC", "intervalstyle": "postgres", "extra_float_digits": "3", "bytea_output": "hex",
	"row_security": "off", "statement_timeout": "0", "idle_session_timeout": "0", "synchronous_commit": "local", "jit": "off",
	"default_transaction_isolation": "read committed", "wal_sender_timeout": "60s", "lock_timeout": "0", "standard_conforming_strings": "on",
	"idle_in_transaction_session_timeout": "0",
}

// A session is a connection for SQL.
type session struct{ *pgconn.PgConn }

func (c *Config) connect(ctx context.Context, name string, replication bool) (session, error) {
	dsn, err := c.DSN()
	if err != nil {
		return session{}, fmt.Errorf("FollowConfig.DSN: %w", err)
	}
	config, err := pgconn.ParseConfig(dsn)
	if err != nil { // it quotes the string
		return session{}, refuse("FollowConfig.DSN gives no valid connection string, or one that names a file which cannot be read")
	}
	if host := exposed(config); host != "" && !c.Plaintext {
		return session{}, refuse("host %s is beyond loopback: add sslmode=verify-full to the connection string, or set FollowConfig.Plaintext", host)
	}
	maps.DeleteFunc(config.RuntimeParams, func(k, _ string) bool { return k == "replication" || settings[strings.ToLower(k)] != "" })
	maps.Copy(config.RuntimeParams, settings)
	if config.RuntimeParams["application_name"] = name; replication {
		config.RuntimeParams["replication"] = "database"
	}
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = 10 * time.Second
	}
	conn, err := pgconn.ConnectConfig(ctx, config)
	if sqlState(err) == "3D000" {
		err = refuse("%w: create it, or correct the connection string", err)
	}
	if err != nil {
		return session{}, err
	}
	s := session{conn}
	// A server before version 17 does not know this setting, and would refuse the connection.
	err = s.Exec(ctx, "SELECT set_config('transaction_timeout', '0', false) "+
		"WHERE current_setting('transaction_timeout', true) <> '0'").Close()
	if err != nil {
		s.close()
		return session{}, err
	}
	return s, nil
}

// exposed returns a host beyond loopback that may be reached without verified TLS, or "".
func exposed(config *pgconn.Config) string {
	for _, to := range append(config.Fallbacks, &pgconn.FallbackConfig{Host: config.Host, TLSConfig: config.TLSConfig}) {
		verifies := to.TLSConfig != nil && (!to.TLSConfig.InsecureSkipVerify || to.TLSConfig.VerifyPeerCertificate != nil)
		if !verifies && !local(to.Host) {
			return to.Host
		}
	}
	return ""
}

func local(host string) bool {
	ip, err := netip.ParseAddr(host)
	return strings.HasPrefix(host, "/") || strings.EqualFold(host, "localhost") || err == nil && ip.Unmap().IsLoopback()
}

// get decodes the first row of a query into a struct, by the names of its columns. Without a row the struct stays as it is.
func (s session) get(ctx context.Context, into any, query string, args ...string) error {
	var params [][]byte
	for _, a := range args {
		params = append(params, []byte(a))
	}
	result := s.ExecParams(ctx, "SELECT to_json(q) FROM ("+query+") q", params, nil, nil, nil).Read()
	if result.Err != nil || len(result.Rows) == 0 {
		return result.Err
	}
	return json.Unmarshal(result.Rows[0][0], into)
}

func (s session) close() {
	if s.PgConn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = s.Close(ctx) // nothing is lost
	}
}

// refuse returns an error that only the user can mend.
func refuse(format string, args ...any) error {
	return bolt.Permanent(failure.Unknown.Errorf(format, args...))
}

// blame takes all other errors for an outage.
func blame(err error) error {
	switch {
	case err == nil:
		return nil
	case bolt.IsPermanent(err):
		return bolt.Permanent(fmt.Errorf("postgres: %w", err))
	}
	return bolt.Outage(fmt.Errorf("postgres: %w", err))
}

func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// untranslatable reports whether the server cannot send a text as UTF-8.
func untranslatable(err error) bool { return sqlState(err) == "22021" || sqlState(err) == "22P05" }

func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
