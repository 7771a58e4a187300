package tracing

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/rs/zerolog"
)

// unreachable is a transport that fails, and keeps the last request.
type unreachable struct{ last *http.Request }

func (u *unreachable) RoundTrip(r *http.Request) (*http.Response, error) {
	u.last = r
	return nil, errors.New("no route")
}

func TestLogHidesCredentials(t *testing.T) {
	var log strings.Builder
	e := New("http://hunter1:hunter2@collector?key=hunter3", "R", zerolog.New(&log))
	transport := new(unreachable)
	e.report(e.post(t.Context(), &http.Client{Transport: transport}, nil, 1).err)
	e.report(nil)
	if got := log.String(); strings.Contains(got, "hunter") || !strings.Contains(got, "no route") || strings.Count(got, "@collector/v1/traces") != 2 {
		t.Errorf("the log has %s", got)
	}
	if _, password, _ := transport.last.BasicAuth(); password != "hunter2" || transport.last.URL.RawQuery != "key=hunter3" {
		t.Errorf("the request for %s lacks the credentials", transport.last.URL)
	}
}
