package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// ErrNoTopology occurs when a program does not describe its topology. Its main has to call cli.Main, or askback.RunIfWorker
// before it does anything else with its topology.
var ErrNoTopology = errors.New("not a topology program")

// describeTimeout is how long a program may take to describe its topology.
const describeTimeout = 30 * time.Second

// maxOutput bounds a program's output in bytes. The Spec of a hundred thousand tasks is shorter.
const maxOutput = 16 << 20

// SpecOf runs a program with the arguments of its workers, and returns its description of its topology: the last line
// that it prints. If the program fails, the error has all lines that it has written to standard error, as far as they
// are few. The launch has the secrets, and may have other numbers of tasks.
func SpecOf(ctx context.Context, path string, args []string, launch cluster.Launch) (*cluster.Spec, error) {
	if runtime.GOOS != "linux" {
		return nil, fmt.Errorf("a program is run here for its description, and then by workers on Linux, so it cannot be deployed from %s: "+
			"build it and give this command on Linux, such as in a container", runtime.GOOS)
	}
	path, err := filepath.Abs(path) // a name without a slash is a file here, and not one of PATH
	if err != nil {
		return nil, fmt.Errorf("describe the program: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	out, complaint := &limited{most: maxOutput, end: cancel}, &complaint{}
	c := exec.CommandContext(ctx, path, args...)
	c.Env = append(os.Environ(), cluster.RoleVariable+"=describe")
	c.Stdout, c.Stderr, c.WaitDelay = out, complaint, time.Second
	wait, err := handOver(c, launch)
	if err != nil {
		return nil, err
	}
	err = c.Run()
	wait()
	switch {
	case out.over:
		return nil, fmt.Errorf("%w: %s prints more than %d MiB", ErrNoTopology, path, maxOutput>>20)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, fmt.Errorf("%w: %s has not ended within %v", ErrNoTopology, path, describeTimeout)
	case ctx.Err() != nil:
		return nil, fmt.Errorf("run %s for its description: %w", path, ctx.Err())
	case err != nil && c.Process == nil:
		return nil, notStarted(path, err)
	case err != nil:
		return nil, fmt.Errorf("run %s for its description: %w: %s", path, err, complaint)
	}
	spec := &cluster.Spec{}
	if err := json.Unmarshal([]byte(lastLine(out.text.Bytes())), spec); err != nil {
		return nil, fmt.Errorf("%w: the last line that %s prints is no description", ErrNoTopology, path)
	}
	if err := spec.Check(); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if why := cluster.Mismatch(path, spec.Runtime, "this command"); why != "" {
		return nil, fmt.Errorf("%s: build both with the cluster's release of Askback", why)
	}
	return spec, nil
}

// notStarted returns why a program could not be started.
func notStarted(path string, err error) error {
	if _, missing := os.Stat(path); errors.Is(missing, os.ErrNotExist) { // else its interpreter may be missing
		return fmt.Errorf("%s: there is no such file", path)
	}
	if info, err := os.Stat(path); err == nil && (info.IsDir() || info.Mode()&0o111 == 0) {
		return fmt.Errorf("%s is no program: build the topology with go build, and name what that makes", path)
	}
	if of := (*os.PathError)(nil); errors.As(err, &of) {
		err = of.Err
	}
	return fmt.Errorf("%s cannot be started: %w", path, err)
}

// handOver gives the command a launch, on cluster.LaunchFD, as a worker gets it. Wait ends that
// when the command has ended.
func handOver(c *exec.Cmd, launch cluster.Launch) (wait func(), err error) {
	text, err := json.Marshal(launch)
	if err != nil {
		return nil, fmt.Errorf("hand over the secrets: %w", err)
	}
	in, out, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("hand over the secrets: %w", err)
	}
	c.ExtraFiles = append(make([]*os.File, cluster.LaunchFD-3), in)
	written := make(chan struct{})
	go func() {
		defer close(written)
		_, _ = out.Write(text) // a program that does not read it may end before
		_ = out.Close()
	}()
	return func() {
		_ = in.Close()
		<-written
	}, nil
}

// lastLine returns the last line of a text that is not empty.
func lastLine(text []byte) string {
	all := strings.TrimSpace(string(text))
	return all[strings.LastIndexByte(all, '\n')+1:]
}

// A limited buffer takes a number of bytes. More are an error, and end the process that writes them. It is not to have a
// bytes.Buffer's other methods: io.Copy would read into it by these, without a limit.
type limited struct {
	text bytes.Buffer
	most int
	over bool
	end  context.CancelFunc
}

func (l *limited) Write(p []byte) (int, error) {
	if l.over = l.over || l.text.Len()+len(p) > l.most; l.over {
		l.end()
		return 0, ErrNoTopology
	}
	return l.text.Write(p)
}

// A complaint is what a program writes to standard error: its beginning and its end, and how much lies between.
type complaint struct {
	head, tail []byte
	left       int64 // bytes between
}

// keptOfEnd bounds head and tail of a complaint in bytes.
const keptOfEnd = 8 << 10

func (c *complaint) Write(p []byte) (int, error) {
	room := min(keptOfEnd-len(c.head), len(p))
	c.head, c.tail = append(c.head, p[:room]...), append(c.tail, p[room:]...)
	over := max(0, len(c.tail)-keptOfEnd)
	c.tail, c.left = c.tail[over:], c.left+int64(over)
	return len(p), nil
}

// String returns the lines.
func (c *complaint) String() string {
	between := ""
	if c.left > 0 {
		between = fmt.Sprintf("\n… %d bytes are left out …\n", c.left)
	}
	text := strings.TrimSpace(strings.ToValidUTF8(string(c.head)+between+string(c.tail), ""))
	if text == "" {
		return "it has written no error"
	}
	return text
}
