// Program runs a scenario slowly in the working directory, and kills itself half-way with SIGKILL.
// With -drain it is drained early instead. Submitted to a cluster, it runs scenario.OfDirectory.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"os"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/compat/scenario"
)

func main() {
	if askback.InCluster() {
		work(os.Args)
	}
	e := &scenario.Env{Size: scenario.Size, Pauses: true}
	flag.StringVar(&e.DSN, "dsn", "", "connection string of PostgreSQL")
	flag.StringVar(&e.Kafka, "kafka", "", "address of the Kafka broker")
	flag.StringVar(&e.S3, "s3", "", "URL of the S3 store")
	flag.StringVar(&e.HTTP, "http", "", "URL of the HTTP receiver")
	server := flag.String("server", "", "URL of the NATS server")
	drain := flag.Bool("drain", false, "end with a drain, which leaves a savepoint")
	flag.Parse()
	if *drain {
		if err := runDrained(e, flag.Arg(0)); err != nil {
			log.Fatal(err)
		}
		return
	}
	log.Fatal(runHalf(e, flag.Arg(0), *server))
}

// runDrained is set by a release that writes savepoints.
var runDrained = func(*scenario.Env, string) error { return errors.ErrUnsupported }

// runHalf returns only if the process was not killed.
func runHalf(e *scenario.Env, name, server string) error {
	s, err := scenario.Named(name)
	if err != nil {
		return err
	}
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		return err
	}
	e.Read = func(_ string, n int64) {
		time.Sleep(time.Millisecond)
		if n < e.Size/2 {
			return
		}
		if s.Stalls {
			time.Sleep(time.Second)
		}
		_ = self.Kill() // if it fails, the run ends and says so
	}
	if s.Outside == scenario.NATS {
		if e.NATS, err = nats.Connect(server); err != nil {
			return err
		}
	}
	if s.Prepare != nil {
		if err := s.Prepare(e); err != nil {
			return err
		}
	}
	options := s.Options(e)
	if s.Begin != nil {
		options = append(options, s.Begin())
	}
	_, err = askback.Run(context.Background(), s.Build(e), options...)
	return errors.Join(errors.New("the run ended before it was killed"), err)
}
