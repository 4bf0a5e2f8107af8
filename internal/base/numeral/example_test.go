package numeral_test

import (
	"fmt"

	"github.com/askback/askback/internal/base/numeral"
)

func ExampleGrouped() {
	fmt.Println(numeral.Grouped(999), numeral.Grouped(1234567), numeral.Grouped(-123456))
	// Output: 999 1,234,567 -123,456
}

func ExamplePlural() {
	fmt.Println(numeral.Plural(0, "slot"), numeral.Plural(1, "worker"), numeral.Plural(1000, "task"))
	// Output: 0 slots 1 worker 1,000 tasks
}

func ExampleBytes() {
	for _, n := range []int64{0, 100, 1023, 1 << 10, 3000, 3 << 19, 100 << 20, 1010 << 20, 1 << 30, 1 << 40} {
		fmt.Print(numeral.Bytes(n), ";")
	}
	// Output: 0 B;100 B;1023 B;1 KiB;2.93 KiB;1.5 MiB;100 MiB;1010 MiB;1 GiB;1 TiB;
}

func ExampleDecimalBytes() {
	for _, n := range []int64{1e3, 1e6, 1e7, 108e6, 1e9, 108e7, 54e8, 1e12} {
		fmt.Print(numeral.DecimalBytes(n), ";")
	}
	// Output: 1 kB;1 MB;10 MB;108 MB;1 GB;1.08 GB;5.4 GB;1 TB;
}
