package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/disktest"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// Row 28: a configured server whose disk is full takes writes again by itself when there is room, at the same address. What was free when it
// started again is not its limit.
func TestServerDiskFull(t *testing.T) {
	suite.System(t)
	disk := disktest.Mount(t, 32<<20)
	port := natstest.FreePort(t)
	file := filepath.Join(t.TempDir(), "nats.conf")
	text := fmt.Sprintf("server_name: here\nlisten: \"127.0.0.1:%d\"\njetstream { store_dir: %q }\nlog_file: %q", port, disk.Dir, file+".log")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	begin(t, "NATS server here", "server", "--config", file)
	c, err := nats.Connect(fmt.Sprintf("nats://127.0.0.1:%d", port), nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	js, err := c.JetStream(nats.MaxWait(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.AddStream(&nats.StreamConfig{Name: "log", Subjects: []string{"log.>"}}, nats.MaxWait(20*time.Second)); err != nil {
		t.Fatal(err)
	}
	acknowledged := uint64(0)
	for {
		if _, err := js.Publish("log.x", make([]byte, 64<<10)); err != nil {
			break
		}
		if acknowledged++; acknowledged == 8 {
			defer disk.Fill(0)()
		}
	}
	disk.Shrink(3 << 20)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if _, err = js.Publish("log.x", nil); err == nil {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("it takes no writes: %v", err)
		}
	}
	disk.Fill(0)() // gives all the room back
	if _, err := js.AddStream(&nats.StreamConfig{Name: "other", MaxBytes: 8 << 20}, nats.MaxWait(20*time.Second)); err != nil {
		t.Errorf("another stream, after the disk was full: %v", err)
	}
	info, err := js.StreamInfo("log", nats.MaxWait(20*time.Second))
	if err != nil || info.State.Msgs < acknowledged+1 {
		t.Errorf("%+v, %v; %d messages were acknowledged", info, err, acknowledged)
	}
	if log, err := os.ReadFile(file + ".log"); err != nil || !strings.Contains(string(log), "no space") && !strings.Contains(string(log), "DISABLED") {
		t.Errorf("the disk was not full: %v", err)
	}
}
