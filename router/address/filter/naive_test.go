package filter

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// An expression is a random selector with its meaning on Go values. It shares no
// code with the parser or the evaluator. nil is unknown.
type expression struct {
	text       string
	precedence int
	eval       func(environment) any
}

type environment map[string]any

const (
	precOr = iota
	precAnd
	precNot
	precCompare
	precSum
	precProduct
	precAtom
)

// within parenthesizes only where needed, so that precedence is tested.
func (e expression) within(precedence int) string {
	if e.precedence < precedence {
		return "(" + e.text + ")"
	}
	return e.text
}

type generator struct{ *rand.Rand }

func newGenerator(seed uint64) generator { return generator{rand.New(rand.NewPCG(seed, 0))} }

func pick[T any](g generator, options ...T) T { return options[g.IntN(len(options))] }

func rounds(n int) int {
	if testing.Short() {
		return n / 10
	}
	return n
}

func (g generator) word(n int, letters ...string) (s string) {
	for range g.IntN(n + 1) {
		s += pick(g, letters...)
	}
	return s
}

func (g generator) text() string { return g.word(2, "a", "é", "'") }

func (g generator) number() any {
	n := pick[int64](g, 0, 1, 2, -1, 7, 1<<24, 1<<24+1, math.MaxInt32, math.MinInt32, math.MaxInt64)
	return pick[any](g, int32(n), n, float32(n), float64(n), float64(n)/2)
}

func (g generator) message(t testing.TB) (environment, *Message) {
	env, kv := environment{}, []any{}
	for _, name := range []string{"a", "b", "c"} {
		if v := pick[any](g, nil, g.number(), g.number(), g.number(), g.text(), g.text(), g.IntN(2) == 0); v != nil {
			env[name], kv = v, append(kv, name, v)
		}
	}
	return env, open(t, withProperties(kv...))
}

func literal(v any) expression {
	text := fmt.Sprint(v)
	switch v := v.(type) {
	case int64:
		text += "L"
	case float32:
		text += "f"
	case float64:
		text += "d"
	case string:
		text = "'" + strings.ReplaceAll(v, "'", "''") + "'"
	}
	return expression{text, precAtom, func(environment) any { return v }}
}

func (g generator) name() expression {
	name := pick(g, "a", "b", "c")
	return expression{name, precAtom, func(env environment) any { return env[name] }}
}

func infix(a expression, operator string, b expression, precedence int) expression {
	return expression{a.within(precedence) + " " + operator + " " + b.within(precedence+1), precedence,
		func(env environment) any { return naive(a.eval(env), operator, b.eval(env)) }}
}

func (g generator) arithmetic(depth int) expression {
	switch {
	case depth == 0 || g.IntN(3) > 0:
		return pick(g, g.name(), literal(g.number()))
	case g.IntN(2) == 0:
		return infix(g.arithmetic(depth-1), pick(g, "+", "-"), g.arithmetic(depth-1), precSum)
	}
	return infix(g.arithmetic(depth-1), pick(g, "*", "/"), g.arithmetic(depth-1), precProduct)
}

func (g generator) condition(depth int) expression {
	name := g.name()
	switch g.IntN(6 + 3*min(depth, 1)) {
	case 0:
		return infix(name, pick(g, "=", "=", "<>"), literal(pick[any](g, g.number(), g.text(), true)), precCompare)
	case 1:
		return infix(g.arithmetic(3), pick(g, "=", "<>", "<", "<=", ">", ">="), g.arithmetic(3), precCompare)
	case 2:
		low, high := g.arithmetic(1), g.arithmetic(1)
		return expression{name.text + " BETWEEN " + low.text + " AND " + high.text, precCompare, infix(infix(name, ">=", low, 0), "AND", infix(name, "<=", high, 0), 0).eval}
	case 3:
		x, y := literal(g.text()), literal(g.text())
		return expression{name.text + " IN (" + x.text + ", " + y.text + ")", precCompare, infix(infix(name, "=", x, 0), "OR", infix(name, "=", y, 0), 0).eval}
	case 4:
		return infix(name, "LIKE", literal(g.word(3, "a", "é", "_", "%")), precCompare)
	case 5:
		return expression{name.text + " IS NULL", precCompare, func(env environment) any { return name.eval(env) == nil }}
	case 6:
		return infix(g.condition(depth-1), "AND", g.condition(depth-1), precAnd)
	case 7:
		return infix(g.condition(depth-1), "OR", g.condition(depth-1), precOr)
	}
	return negation(g.condition(depth - 1))
}

func negation(e expression) expression {
	return expression{"NOT " + e.within(precNot), precNot, infix(e, "=", literal(false), 0).eval}
}

func naive(a any, operator string, b any) any {
	if operator == "AND" || operator == "OR" {
		if decisive := operator == "OR"; a == decisive || b == decisive {
			return decisive
		} else if a == b {
			return a
		}
	}
	if a == nil || b == nil {
		return nil
	}
	if x, y := reflect.ValueOf(a), reflect.ValueOf(b); (x.CanInt() || x.CanFloat()) && (y.CanInt() || y.CanFloat()) {
		switch max(x.Kind(), y.Kind()) {
		case reflect.Int32:
			return naiveNumbers[int32](x, operator, y)
		case reflect.Int64:
			return naiveNumbers[int64](x, operator, y)
		case reflect.Float32:
			return naiveNumbers[float32](x, operator, y)
		}
		return naiveNumbers[float64](x, operator, y)
	}
	type notANumber struct{}
	switch {
	case strings.Contains("+-*/", operator):
		return notANumber{}
	case reflect.TypeOf(a) != reflect.TypeOf(b) || a == notANumber{}:
		return false
	case operator == "LIKE":
		return naiveLike(b.(string)).MatchString(a.(string))
	}
	return operator == "=" && a == b || operator == "<>" && a != b
}

func naiveLike(pattern string) *regexp.Regexp {
	return regexp.MustCompile("^" + strings.ReplaceAll(strings.ReplaceAll(pattern, "_", "."), "%", ".*") + "$")
}

func naiveNumbers[T int32 | int64 | float32 | float64](x reflect.Value, operator string, y reflect.Value) any {
	x, y = x.Convert(reflect.TypeFor[T]()), y.Convert(reflect.TypeFor[T]())
	a, b := x.Interface().(T), y.Interface().(T)
	if operator != "/" {
		return map[string]any{"+": a + b, "-": a - b, "*": a * b, "=": a == b, "<>": a != b, "<": a < b, "<=": a <= b, ">": a > b, ">=": a >= b}[operator]
	}
	if y.CanInt() && b == 0 {
		return nil
	}
	return a / b
}

func TestAgreesWithNaiveEvaluator(t *testing.T) {
	g := newGenerator(1)
	agreesWithNaive(t, g, formSelector, g.condition)
}

func agreesWithNaive(t *testing.T, g generator, in form, condition func(depth int) expression) {
	seen := map[any]int{}
	for range rounds(5000) {
		e := condition(4)
		f, not := mustParse(t, in, e.text), mustParse(t, in, negation(e).text)
		for range 8 {
			env, m := g.message(t)
			want := e.eval(env)
			if seen[want]++; (f.Match(m) == Matched) != (want == true) || (not.Match(m) == Matched) != (want == false) {
				t.Fatalf("%s with %#v: want %v", e.text, env, want)
			}
		}
	}
	if min(seen[true], seen[false], seen[nil]) < rounds(2000) {
		t.Errorf("the results are one-sided: %v", seen)
	}
}

func TestLikeAgreesWithRegexp(t *testing.T) {
	g := newGenerator(2)
	for range rounds(3000) {
		source := g.word(8, "a", "€", "_", "%")
		p, _ := compilePattern(source, noEscape)
		want := naiveLike(source)
		for range 20 {
			if text := g.word(9, "a", "€"); p.match([]byte(text), new(int)) != want.MatchString(text) {
				t.Fatalf("%q LIKE %q", text, source)
			}
		}
	}
}
