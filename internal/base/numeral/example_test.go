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
