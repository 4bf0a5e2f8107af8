package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback"
)

// A demo is a NATS server within this process, and a client. A program for a real server needs nothing of this file.
type demo struct {
	server *server.Server
	conn   *nats.Conn
}

const patience = time.Minute

// demonstrate runs the program until the client has its answers.
func demonstrate(ctx context.Context, out io.Writer) error {
	var d demo
	if err := d.serve(); err != nil {
		return err
	}
	done := make(chan struct{})
	var talkErr error
	go func() {
		defer close(done)
		talkErr = d.talk(out)
	}()
	_, err := askback.Run(ctx, program(d.conn), askback.WithDrain(done, 0))
	d.end()
	<-done
	return cmp.Or(err, talkErr)
}

func (d *demo) serve() (err error) {
	d.server, err = server.NewServer(&server.Options{DontListen: true, NoSigs: true, NoLog: true})
	if err != nil {
		return err
	}
	d.server.Start()
	if !d.server.ReadyForConnections(patience) {
		return errors.New("the NATS server of the demo has not started")
	}
	d.conn, err = nats.Connect("", nats.InProcessServer(d.server), nats.Timeout(patience))
	return err
}

// talk adds some sentences, and asks after each one.
func (d *demo) talk(out io.Writer) error {
	if _, err := d.count(""); err != nil { // what is published before the job has subscribed is lost
		return err
	}
	for _, sentence := range []string{"to be or not to be", "that is the question", "to sleep, perchance to dream"} {
		if err := d.conn.Publish("words.add", []byte(sentence)); err != nil {
			return err
		}
		sum, err := d.count("to be the")
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "after %q, the words \"to be the\" count %s\n", sentence, sum)
	}
	return nil
}

// count sends a request, and again while nobody has subscribed.
func (d *demo) count(words string) (string, error) {
	for end := time.Now().Add(patience); ; time.Sleep(10 * time.Millisecond) {
		answer, err := d.conn.Request("words.count", []byte(words), patience)
		if err == nil {
			return string(answer.Data), nil
		}
		if !errors.Is(err, nats.ErrNoResponders) || time.Now().After(end) {
			return "", err
		}
	}
}

func (d *demo) end() {
	d.conn.Close()
	d.server.Shutdown()
	d.server.WaitForShutdown()
}
