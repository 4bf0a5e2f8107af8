package settings

import "github.com/askback/askback/internal/base/sizes"

// Bytes is a setting that is a number of bytes.
type Bytes = sizes.Bytes
