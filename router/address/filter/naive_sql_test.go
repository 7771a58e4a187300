package filter

import (
	"fmt"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// A sqlGenerator makes random SQL filters. Their meaning uses unbounded integers and float64.
type sqlGenerator struct{ generator }

func (g sqlGenerator) literal(v any) expression {
	e := literal(v)
	switch x := reflect.ValueOf(v); {
	case x.CanInt():
		e.text = fmt.Sprint(v)
	case x.CanFloat():
		e.text = strconv.FormatFloat(x.Float(), 'E', -1, 64)
	case x.Kind() == reflect.String && g.IntN(2) == 0:
		e.text = `"` + x.String() + `"`
	}
	return e
}

func (g sqlGenerator) name() expression {
	e := g.generator.name()
	e.text = fmt.Sprintf(pick(g.generator, "%s", "a.%s", "application_properties.%s", "[%s]"), e.text)
	return e
}

func sqlInfix(a expression, operator string, b expression, precedence int) expression {
	e := infix(a, operator, b, precedence)
	e.eval = func(env environment) any { return naiveSQL(a.eval(env), operator, b.eval(env)) }
	return e
}

func (g sqlGenerator) arithmetic(depth int) expression {
	switch {
	case depth == 0 || g.IntN(3) > 0:
		return pick(g.generator, g.name(), g.literal(g.number()))
	case g.IntN(2) == 0:
		return sqlInfix(g.arithmetic(depth-1), pick(g.generator, "+", "-"), g.arithmetic(depth-1), precSum)
	}
	return sqlInfix(g.arithmetic(depth-1), pick(g.generator, "*", "/", "%"), g.arithmetic(depth-1), precProduct)
}

func (g sqlGenerator) operand() expression {
	return pick(g.generator, g.arithmetic(3), g.arithmetic(3), g.literal(g.text()))
}

func (g sqlGenerator) condition(depth int) expression {
	name := g.name()
	switch g.IntN(6 + 3*min(depth, 1)) {
	case 0:
		return sqlInfix(name, pick(g.generator, "=", "<>", "!="), g.literal(pick[any](g.generator, g.number(), g.text(), true)), precCompare)
	case 1:
		return sqlInfix(g.operand(), pick(g.generator, "=", "<>", "<", "<=", ">", ">="), g.operand(), precCompare)
	case 2:
		low, high := g.operand(), g.operand()
		return expression{name.text + " BETWEEN " + low.text + " AND " + high.text, precCompare, infix(sqlInfix(name, ">=", low, 0), "AND", sqlInfix(name, "<=", high, 0), 0).eval}
	case 3:
		x, y := g.operand(), g.operand()
		return expression{name.text + " IN (" + x.text + ", " + y.text + ")", precCompare, infix(sqlInfix(name, "=", x, 0), "OR", sqlInfix(name, "=", y, 0), 0).eval}
	case 4:
		return sqlInfix(name, "LIKE", literal(g.word(3, "a", "é", "_", "%")), precCompare)
	case 5:
		e := g.arithmetic(2)
		return expression{e.text + " IS NULL", precCompare, func(env environment) any { return e.eval(env) == nil }}
	case 6:
		return infix(g.condition(depth-1), "AND", g.condition(depth-1), precAnd)
	case 7:
		return infix(g.condition(depth-1), "OR", g.condition(depth-1), precOr)
	}
	return negation(g.condition(depth - 1))
}

func naiveSQL(a any, operator string, b any) any {
	operator = strings.Replace(operator, "!=", "<>", 1)
	x, y := reflect.ValueOf(a), reflect.ValueOf(b)
	s, isText := a.(string)
	switch {
	case a == nil || b == nil:
		return nil
	case (x.CanInt() || x.CanFloat()) && (y.CanInt() || y.CanFloat()):
		return naiveSQLNumbers(x, operator, y)
	case operator == "+" && isText && y.Kind() == reflect.String:
		return s + y.String()
	case strings.Contains("+-*/%", operator), operator == "LIKE" && !isText:
		return nil
	case x.Kind() != y.Kind():
		return operator == "<>"
	case isText && operator != "LIKE":
		return naive(int64(strings.Compare(s, b.(string))), operator, int64(0))
	}
	return naive(a, operator, b)
}

func naiveSQLNumbers(x reflect.Value, operator string, y reflect.Value) any {
	integers := x.CanInt() && y.CanInt()
	switch zero := y.Convert(reflect.TypeFor[float64]()).Float() == 0; {
	case operator == "/" && zero, operator == "%" && (zero || !integers):
		return nil
	case !integers || operator == "/":
		return naiveNumbers[float64](x, operator, y)
	}
	exact := map[string]func(z, x, y *big.Int) *big.Int{"+": (*big.Int).Add, "-": (*big.Int).Sub, "*": (*big.Int).Mul, "%": (*big.Int).Rem}[operator]
	if exact == nil {
		return naiveNumbers[int64](x, operator, y)
	}
	if z := exact(new(big.Int), big.NewInt(x.Int()), big.NewInt(y.Int())); z.IsInt64() {
		return z.Int64()
	}
	return naiveNumbers[float64](x, operator, y)
}

func TestSQLAgreesWithNaiveEvaluator(t *testing.T) {
	g := sqlGenerator{newGenerator(3)}
	agreesWithNaive(t, g.generator, formSQL, g.condition)
}
