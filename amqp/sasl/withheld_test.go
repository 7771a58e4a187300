package sasl

import "testing"

func TestUnansweredNamesWithheldMechanisms(t *testing.T) {
	for want, s := range map[string]*Server{
		"the client did not choose a login mechanism; the router offers ANONYMOUS; PLAIN needs TLS": NewServer(&Anonymous{}),
		"the client cannot log in, because PLAIN needs TLS":                                         NewServer(),
	} {
		s.Withheld = "PLAIN needs TLS"
		if got := s.Unanswered(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
