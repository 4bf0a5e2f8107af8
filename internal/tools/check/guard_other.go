//go:build !linux

package main

import (
	"context"
	"os/exec"
	"time"
)

// guarded returns the command as it is: only Linux lets a process adopt orphans.
func guarded(ctx context.Context, args []string) *exec.Cmd { return command(ctx, args) }

// yielding returns the arguments as they are: only on Linux do system tests run beside the command.
func yielding(args []string) []string { return args }

// cpuTime returns zero: it is measured only on Linux.
func cpuTime() time.Duration { return 0 }
