package natstest

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/askback/askback/internal/testkit/suite"
)

// UploadLeak is a goroutine of the client library. It waits for ever if an upload to an object
// store ends before it was first scheduled, as happens on a busy machine.
var UploadLeak = goleak.IgnoreAnyFunction(
	"github.com/nats-io/nats.go/jetstream.(*jetStream).resetPendingAcksOnReconnect")

// Run is the end of a TestMain: it runs the tests, fails if goroutines are left, and exits. Tests
// with servers mostly wait, so six run side by side whatever the number of processors, unless
// -parallel is given.
func Run(m *testing.M) {
	suite.Parallel(6)
	// A NATS server of a cluster now and then leaves one file store open at its Shutdown. A server
	// that was not stopped shows by its other goroutines.
	const server = "github.com/nats-io/nats-server/v2/server"
	goleak.VerifyTestMain(m, UploadLeak, goleak.IgnoreTopFunction(server+".(*fileStore).flushStreamStateLoop"),
		goleak.IgnoreTopFunction(server+"/ats.Register.func1"))
}
