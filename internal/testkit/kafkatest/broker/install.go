package broker

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// ErrMissing is the error where Java or Maven is not installed.
var ErrMissing = errors.New("a real Kafka needs java, javac (17 or newer) and mvn: install Debian's packages default-jdk-headless and maven")

var (
	//go:embed pom.xml
	pom []byte
	//go:embed Tool.java
	tool []byte
)

// cheap are the flags of a JVM that starts fast and does little work.
var cheap = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"}

// Install fetches Kafka's jars into the user's cache, unless they are there, and returns the class path.
func Install(ctx context.Context) (string, error) { return InstallTool(ctx, "kafka", pom, tool) }

// InstallTool is Install for the dependencies of any pom.xml, and the source of a class Tool that uses them.
func InstallTool(ctx context.Context, name string, pom, tool []byte) (string, error) {
	for _, program := range []string{"java", "javac", "mvn"} {
		if _, err := exec.LookPath(program); err != nil {
			return "", ErrMissing
		}
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("install %s: %w", name, err)
	}
	sum := sha256.Sum256(bytes.Join([][]byte{pom, tool}, nil))
	dir := filepath.Join(cache, "askback", name, fmt.Sprintf("%x", sum[:8]))
	if _, err := os.Stat(dir); err != nil {
		if err := install(ctx, dir, pom, tool); err != nil {
			return "", fmt.Errorf("install %s: %w", name, err)
		}
	}
	return filepath.Join(dir, "libs", "*") + string(os.PathListSeparator) + dir, nil
}

// install builds beside dir and renames, since the tests of several packages may install at once.
func install(ctx context.Context, dir string, pom, tool []byte) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	err = errors.Join(os.WriteFile(filepath.Join(work, "pom.xml"), pom, 0o644), os.WriteFile(filepath.Join(work, "Tool.java"), tool, 0o644))
	if err != nil {
		return err
	}
	for _, args := range [][]string{
		{"mvn", "--batch-mode", "--quiet", "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies", "-DoutputDirectory=libs"},
		{"javac", "-proc:none", "-cp", filepath.Join("libs", "*"), "Tool.java"},
	} {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir, cmd.WaitDelay = work, 5*time.Second
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", args[0], err, tail(out))
		}
	}
	if err := os.Rename(work, dir); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil
}

// Tool returns the command that runs Tool.java with arguments.
func Tool(ctx context.Context, args ...string) (*exec.Cmd, error) {
	path, err := Install(ctx)
	if err != nil {
		return nil, err
	}
	flags := append([]string{"-cp", path, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"}, cheap...)
	return exec.CommandContext(ctx, "java", append(append(flags, "Tool"), args...)...), nil
}

// tail returns the end of a program's output, which is where it names the error.
func tail(said []byte) []byte { return said[max(0, len(said)-8<<10):] }
