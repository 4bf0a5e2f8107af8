// Nginx follows an access log in nginx's default format, through its rotations, and inserts each
// request into PostgreSQL exactly once. It makes the table, and drops lines of another form. DSN or the
// PG* variables name the database:
//
//	DSN=postgres://localhost/logs go run ./examples/nginx --dir store /var/log/nginx/access.log
package main

import (
	"database/sql"
	"errors"
	"os"
	"regexp"
	"strconv"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A Request is a line of the log, and a row of the table.
type Request struct {
	At              time.Time
	Client, Request string
	Status          int
}

var combined = regexp.MustCompile(`^(\S+) \S+ .*? \[([^][]+)\] "([^"]*)" (\d{3}) `)

func parse(line []byte) (Request, error) {
	m := combined.FindStringSubmatch(string(line))
	if m == nil {
		return Request{}, errors.New("the line is not in nginx's combined format")
	}
	status, _ := strconv.Atoi(m[4]) // three digits
	at, err := time.Parse("02/Jan/2006:15:04:05 -0700", m[2])
	return Request{at, m[1], m[3], status}, err
}

func open() (*sql.DB, error) {
	db, err := sql.Open("pgx", os.Getenv("DSN"))
	if err != nil {
		return nil, err
	}
	_, err = db.Exec("CREATE TABLE IF NOT EXISTS requests (at timestamptz, client text, request text, status int)")
	if err != nil {
		db.Close()
		return nil, err
	}
	return db, nil
}

func build(logs []string) (topology.Topology, error) {
	t := stream.New("nginx")
	requests := stream.From(t, "log", files.Follow(format.Func(parse, nil), logs...)).Drop()
	stream.To(requests, "rows", postgres.Sink[Request](postgres.Config{Open: open, Table: "requests"}))
	return t, nil
}

func main() { cli.Program{Args: "LOG...", Build: build}.Main() }
