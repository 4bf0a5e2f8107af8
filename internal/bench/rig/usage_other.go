//go:build !unix

package rig

import "time"

// This system has no figure.
func CPU() time.Duration         { return 0 }
func ChildrenCPU() time.Duration { return 0 }
func Resident() int64            { return 0 }

func OffHeap(data []byte) ([]byte, error) { return data, nil }
