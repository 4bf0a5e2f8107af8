package files

import (
	"flag"
	"testing"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // most tests wait; the command line is parsed later
	m.Run()
}
