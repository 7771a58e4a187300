package platform

import "testing"

func TestQuoteWindows(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{`orders`, `orders`},
		{`a/b.c-1:2`, `a/b.c-1:2`},
		{``, `""`},
		{`-x`, `"-x"`},
		{`C:\Program Files\sluice`, `"C:\Program Files\sluice"`},
		{`C:\sluice\`, `"C:\sluice\\"`},
		{`it's`, `"it's"`},
		{`müll`, `"müll"`},
		{`a,b`, `"a,b"`},
		{`@a`, `"@a"`},
		{`a&calc|b^`, `"a&calc|b^"`},
		{`a"&calc`, `"a?&calc"`},
		{`a“;calc;”„`, `"a?;calc;??"`},
		{`%PATH%!x!`, `"?PATH??x?"`},
		{"$(calc)`calc`", `"?(calc)?calc?"`},
		{"a\r\n\x1b", `"a???"`},
		{"a\n", `"a?"`},
	} {
		if got := QuoteWindows(c.text); got != c.want {
			t.Errorf("%q is %s, want %s", c.text, got, c.want)
		}
	}
}
