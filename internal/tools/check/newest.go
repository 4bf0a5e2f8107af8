package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/askback/askback/internal/testkit/nightly"
)

// A reliance is libraries on whose behaviour a guarantee rests, and the packages whose tests hold it.
type reliance struct{ modules, packages []string }

// reliances are tested with the newest versions too, since a user's module may raise any of them.
var reliances = []reliance{
	{ // a transaction is committed once, and whole
		[]string{"github.com/twmb/franz-go", "github.com/twmb/franz-go/pkg/kmsg", "github.com/twmb/franz-go/pkg/kfake"},
		[]string{"./connect/kafka"},
	},
	{ // the server is verified, and no statement is repeated
		[]string{"github.com/jackc/pgx/v5", "github.com/jackc/pglogrepl"},
		[]string{"./connect/postgres/..."},
	},
	{ // the log fences, and permissions hold
		[]string{"github.com/nats-io/nats.go", "github.com/nats-io/jwt/v2", "github.com/nats-io/nats-server/v2"},
		[]string{"./internal/checkpoint/natslog", "./internal/transport/...", "./internal/cluster/auth",
			"./internal/jobdir/...", "./connect/jetstream"},
	},
	{ // a write keeps its condition
		[]string{"github.com/aws/aws-sdk-go-v2/service/s3"},
		[]string{"./internal/connector/bucket", "./connect/s3"},
	},
	{ // values stay the same, and input is read within bounds
		[]string{"github.com/twmb/avro", "github.com/parquet-go/parquet-go", "github.com/klauspost/compress",
			"google.golang.org/protobuf"},
		[]string{"./format/..."},
	},
	{ // stored state opens, and a key keeps its task
		[]string{"github.com/cockroachdb/pebble/v2", "github.com/cespare/xxhash/v2"},
		[]string{"./state/disk", "./tuple"},
	},
}

// newest raises the libraries of reliances in a copy of go.mod, and runs their tests with that.
func newest(ctx context.Context) error {
	work, err := os.MkdirTemp("", "askback-newest-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	env, err := copyModule(ctx, work)
	if err != nil {
		return err
	}
	get := func(query string) (string, error) {
		cmd := command(ctx, []string{"go", "get", query})
		cmd.Env = append(os.Environ(), env...)
		out, err := cmd.CombinedOutput()
		fmt.Print(string(out))
		return string(out), err
	}
	tests := &pass{out: os.Stdout, flags: []string{"-timeout=1h"}, env: append(env, nightly.FullVariable+"=1")}
	for _, r := range reliances {
		for _, module := range r.modules {
			if err := raise(module, get); err != nil {
				return err
			}
		}
		tests.packages = append(tests.packages, r.packages...)
	}
	return tests.run(ctx)
}

// copyModule copies go.mod and go.sum to a directory, and returns the environment in which go uses the copies.
func copyModule(ctx context.Context, dir string) (env []string, err error) {
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return nil, err
		}
	}
	flags, err := command(ctx, []string{"go", "env", "GOFLAGS"}).Output()
	if err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	// With -mod=mod, go adds the checksums of what the new versions import.
	copied := filepath.Join(dir, "go.mod")
	all := fmt.Sprintf("GOFLAGS=%s -mod=mod '-modfile=%s'", strings.TrimSpace(string(flags)), copied)
	return []string{all, "GOTOOLCHAIN=local"}, nil
}

// raise takes the newest version of a module that this Go can build. Get runs "go get", and returns its output.
func raise(module string, get func(query string) (string, error)) error {
	needsNewerGo := regexp.MustCompile(regexp.QuoteMeta(module) + `@(v\S+) requires go >=`)
	for query := module + "@upgrade"; ; {
		out, err := get(query)
		if err == nil {
			return nil
		}
		found := needsNewerGo.FindStringSubmatch(out)
		if found == nil || query == module+"@<"+found[1] {
			return fmt.Errorf("go get %s: %w", query, err)
		}
		fmt.Printf("    NOT RUN with %s %s, which needs a newer Go\n", module, found[1])
		query = module + "@<" + found[1]
	}
}
