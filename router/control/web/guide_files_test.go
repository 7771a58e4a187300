package web

import (
	"fmt"
	"testing"
	"testing/fstest"
)

// An example must not be served as a script, which the console's content security policy would let the page run.
func TestGuideFiles(t *testing.T) {
	o := options()
	o.GuideFiles = fstest.MapFS{"pictures/a.png": {Data: []byte("a")}, "pictures/b.svg": {Data: []byte("b")}, "outbox.js": {Data: []byte("c")}}
	h := Handler(o)
	for name, answer := range map[string]string{
		"pictures/a.png": "200 image/png a",
		"pictures/b.svg": "200 image/svg+xml b",
		"outbox.js":      "200 text/plain; charset=utf-8 c",
		"pictures":       "404 text/plain; charset=utf-8 the guide has no such file\n",
		"":               "404 text/plain; charset=utf-8 the guide has no such file\n",
	} {
		w := get(h, "GET", "/console/files/"+name)
		want(t, fmt.Sprint(w.Code, " ", w.Header().Get("Content-Type"), " ", w.Body), answer)
		want(t, w.Header().Get("X-Content-Type-Options"), "nosniff")
	}
	const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	for _, path := range []string{"/console/", "/console/files/pictures/b.svg"} {
		want(t, get(h, "GET", path).Header().Get("Content-Security-Policy"), policy)
	}
}
