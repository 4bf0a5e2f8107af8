package main

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/localkey"
)

func TestServerAdmitsOnlyItsUser(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	at, dir := natstest.FreeAddress(t), t.TempDir()
	file := must.Get(localkey.Path(at))
	connect := func(options ...nats.Option) error {
		nc, err := nats.Connect(at, options...)
		nc.Close()
		return err
	}
	var worker localkey.Key
	var dialer nats.CustomDialer // of a client that outlives the server
	for day := range 2 {
		_, stop := begin(t, "only you", "server", "--listen", at, "--dir", dir)
		if day == 0 {
			worker = localkey.Find(at)
		}
		nc := must.Get(nats.Connect(at, localkey.Auto))
		dialer = nc.Opts.CustomDialer
		nc.Close()
		must.Do(t, connect(worker.Option()))
		must.Do(t, connect(must.Get(nats.NkeyOptionFromSeed(file))))
		for _, key := range []localkey.Key{"", must.Get(localkey.For("127.0.0.1:0"))} {
			if err := connect(key.Option()); err == nil || !strings.Contains(err.Error(), "Authorization") {
				t.Errorf("without the key: %v", err)
			}
		}
		must.Do(t, stop())
	}
	if mode := must.Get(os.Stat(file)).Mode(); mode != 0o600 {
		t.Errorf("the key has mode %v", mode)
	}

	// Another server has taken over the address, and asks for credentials.
	other := must.Get(net.Listen("tcp", at))
	defer other.Close()
	received := make(chan string, 1)
	go func() {
		conn := must.Get(other.Accept())
		defer conn.Close()
		fmt.Fprint(conn, `INFO {"auth_required":true,"nonce":"n","max_payload":1024}`+"\r\n")
		line, _ := bufio.NewReader(conn).ReadString('\n')
		received <- line
	}()
	_ = connect(localkey.Auto)
	if line := <-received; !strings.HasPrefix(line, "CONNECT") || strings.Contains(line, `"sig"`) {
		t.Errorf("the other server receives %s", line)
	}
	if _, err := dialer.Dial("tcp", at); err == nil {
		t.Error("a client goes on with the other server")
	}
}
