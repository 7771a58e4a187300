package table

import "testing"

func TestShortenedMarkedTextEndsItsColour(t *testing.T) {
	const text, want = red + "abcdefghij" + plain, red + "abcde" + more + plain
	if fitted, elided := Fit(text, 6), elide(text, 6); fitted != want || elided != want {
		t.Errorf("got %q and %q, want %q", fitted, elided, want)
	}
}

func TestPrecisionOfRates(t *testing.T) {
	for rate, want := range map[float64]string{9.5: "9.50", 10: "10.0", 100: "100", -9.5: "-9.50", -10: "-10.0", -100: "-100", -100.6: "-101"} {
		if got := Rate(rate); got != want {
			t.Errorf("%v: got %s, want %s", rate, got, want)
		}
	}
}
