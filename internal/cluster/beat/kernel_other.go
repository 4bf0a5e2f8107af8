//go:build !linux

package beat

import "context"

func eachByKernel(context.Context, func()) {}
