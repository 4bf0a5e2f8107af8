package results

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

var edges = strings.Fields(`0 0.00 1 -1 0.5 -0.5 9999 10000 0.0001 0.00009999 NaN Infinity -Infinity 1e-1001 1e300
	9223372036854775807 -9223372036854775808 9223372036854775808 922337203685477580.7 0.999999999999999999 3037000500`)

func randomNumber(r *rand.Rand) string {
	if r.IntN(8) == 0 {
		return edges[r.IntN(len(edges))]
	}
	digits := func() string {
		alphabet := []string{"0123456789", "0123456789", "09", "05"}[r.IntN(4)]
		b := make([]byte, r.IntN([]int{3, 6, 12, 30}[r.IntN(4)]))
		for i := range b {
			b[i] = alphabet[r.IntN(len(alphabet))]
		}
		return string(b)
	}
	text := []string{"0", "-0"}[r.IntN(2)] + digits() + "." + digits()
	if r.IntN(6) == 0 {
		text += fmt.Sprint("e", r.IntN(50)-25)
	}
	return text
}

// outcome returns the text of a result, or "error" if it panics.
func outcome(f func() any) (text string) {
	defer func() {
		if recover() != nil {
			text = "error"
		}
	}()
	return fmt.Sprint(f())
}

func TestComputesAsPostgreSQL(t *testing.T) {
	suite.System(t)
	conn, err := pgx.Connect(t.Context(), pgtest.Start(t).DSN())
	must.Do(t, err)
	defer conn.Close(t.Context())
	seed := rand.Uint64()
	t.Log("seed", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	var as, bs []string
	var ns []int
	for range 10_000 {
		as = append(as, randomNumber(r))
		bs = append(bs, randomNumber(r))
		ns = append(ns, r.IntN(30)-8)
	}

	var a, b decimal.Decimal
	var n int
	const divides = "CASE WHEN b = 0 AND a <> 'NaN' THEN 'error' ELSE (%s)::text END"
	for expression, f := range map[string]func() any{
		"a":                           func() any { return a },
		"a + b":                       func() any { return a.Add(b) },
		"a - b":                       func() any { return a.Sub(b) },
		"a * b":                       func() any { return a.Mul(b) },
		fmt.Sprintf(divides, "a / b"): func() any { return a.Div(b) },
		fmt.Sprintf(divides, "a % b"): func() any { return a.Mod(b) },
		"numeric_cmp(a, b)":           func() any { return a.Cmp(b) },
		"numeric_cmp(a, 0)":           func() any { return a.Sign() },
		"round(a, n)":                 func() any { return a.Round(n) },
		"trunc(a, n)":                 func() any { return a.Trunc(n) },
		"floor(a)":                    func() any { return a.Floor() },
		"ceil(a)":                     func() any { return a.Ceil() },
		"trim_scale(a)":               func() any { return a.Trim() },
		"sqrt(abs(a))":                func() any { return a.Abs().Sqrt() },
		"round(a, 40)::float8::numeric": func() any {
			return decimal.FromFloat(a.Round(40).Float64())
		},
		"to_json(a)": func() any {
			text, _ := a.MarshalJSON()
			return string(text)
		},
	} {
		rows, err := conn.Query(t.Context(), "SELECT ("+expression+`)::text
			FROM unnest($1::text[]::numeric[], $2::text[]::numeric[], $3::int[]) AS pairs(a, b, n)`, as, bs, ns)
		must.Do(t, err)
		wants, err := pgx.CollectRows(rows, pgx.RowTo[string])
		must.Do(t, err)
		if len(wants) != len(as) {
			t.Fatalf("%s: %d results", expression, len(wants))
		}
		for i, want := range wants {
			a, b, n = decimal.MustParse(as[i]), decimal.MustParse(bs[i]), ns[i]
			got := outcome(f)
			if got != want {
				t.Errorf("%s for a = %s, b = %s, n = %d: got %s, want %s", expression, as[i], bs[i], n, got, want)
				break
			}
		}
	}
}
