//go:build !linux

package main

import (
	"context"
	"os/exec"
)

// guarded returns the command as it is: only Linux lets a process adopt orphans.
func guarded(ctx context.Context, args []string) *exec.Cmd { return command(ctx, args) }
