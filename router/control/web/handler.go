package web

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"

	"sluice/router/control/web/console"
	"sluice/router/listen/websocket"
)

// Options say what a server offers.
type Options struct {
	Name    string // of the router
	Healthz bool
	Metrics *Metrics // nil to serve no metrics
	// Ready returns "" when the router serves, or what it waits for.
	Ready func() string
	// Joining, if not nil, says why the router has not joined its mesh, or "". /readyz?seed=ID waits for
	// that without a timeout, except at the router ID, which may start alone. It is given the parameter self.
	Joining func(self string) string
	// Shortage, if not nil, says what the router is short of although it serves; "" for nothing. Everybody can read it.
	Shortage func() string
	// Alerts returns what the guide says about an alert, or about all with an empty name. It returns "" if there is no such alert.
	// It may be nil.
	Alerts func(name string) string
	// Guide returns a chapter of the guide in Markdown, or "" if there is no such chapter. It may be nil.
	Guide func(name string) string
	// SearchGuide returns a Markdown list of links to the sections of the guide that match a query, or "" if none does. It may
	// be nil.
	SearchGuide func(query string) string
	// GuideFiles has the guide's pictures and the files that it links to. It may be nil.
	GuideFiles fs.FS
	// Root is a directory of files to serve; empty for none.
	Root string
	// AMQP answers requests for a WebSocket; nil refuses them.
	AMQP http.HandlerFunc
	// RequireTLS refuses requests in clear text.
	RequireTLS bool
	// Auth says who may ask for anything but health; nil for everybody. WebSockets
	// look after themselves.
	Auth *Auth
	// MayMeasure returns why somebody whom Auth has let through may not see the metrics. It may be nil, for no reason.
	MayMeasure func(*http.Request) error
	// HidesNames reports whether the metrics for a request must not name addresses and clients. It may be nil, for never.
	HidesNames func(*http.Request) bool
	// MayReadFiles is like MayMeasure, for the files in Root.
	MayReadFiles func(*http.Request) error
}

// consolePath is where the web console is.
const consolePath = "/console/"

// Handler returns the resources.
func Handler(o Options) http.Handler {
	mux := http.NewServeMux()
	guard := func(h http.Handler) http.Handler { return o.Auth.guard(h) }
	if o.Healthz {
		mux.HandleFunc("/healthz", func(w http.ResponseWriter, _ *http.Request) {
			plain(w, http.StatusOK, "OK")
		})
		mux.HandleFunc("/readyz", func(w http.ResponseWriter, r *http.Request) {
			why := o.Ready()
			if q := r.URL.Query(); why == "" && o.Joining != nil && q.Has("seed") && q.Get("seed") != o.Name {
				why = o.Joining(q.Get("self"))
			}
			if why != "" {
				plain(w, http.StatusServiceUnavailable, why)
				return
			}
			text := "OK"
			if o.Shortage != nil {
				text = cmp.Or(o.Shortage(), text)
			}
			plain(w, http.StatusOK, text)
		})
	}
	if o.Metrics != nil {
		metrics := guard(authorized(o.MayMeasure, o.metrics()))
		mux.Handle("/metrics", metrics)
		mux.Handle("/metrics/", metrics)
	}
	if o.Alerts != nil { // for everybody: it is documentation
		alerts := func(w http.ResponseWriter, r *http.Request) {
			if text := o.Alerts(r.PathValue("name")); text != "" {
				plain(w, http.StatusOK, strings.TrimSuffix(text, "\n"))
				return
			}
			plain(w, http.StatusNotFound, "there is no alert "+r.PathValue("name")+"; see /alerts for all alerts")
		}
		mux.HandleFunc("GET /alerts", alerts)
		mux.HandleFunc("GET /alerts/{name}", alerts)
	}
	if o.Root != "" {
		mux.Handle("/", guard(authorized(o.MayReadFiles, files(o.Root))))
	} else {
		index := guard(http.HandlerFunc(o.index))
		mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
			if o.AMQP != nil && r.URL.Path == "/" && strings.Contains(r.Header.Get("Accept"), "text/html") {
				w.Header().Set("Location", strings.TrimPrefix(consolePath, "/")) // a proxy may have put more in front
				w.WriteHeader(http.StatusFound)
				return
			}
			index.ServeHTTP(w, r)
		})
	}
	if o.AMQP != nil {
		// Everybody may load its files and the guide: they have no secrets. To see more, people log in.
		mux.Handle(consolePath, console.Handler(consolePath))
		if o.Guide != nil {
			mux.HandleFunc("GET "+consolePath+"guide/{name}", func(w http.ResponseWriter, r *http.Request) {
				serveMarkdown(w, o.Guide(r.PathValue("name")), "the guide has no such chapter")
			})
		}
		if o.GuideFiles != nil {
			mux.Handle("GET "+consolePath+"files/", console.GuideFiles(consolePath+"files/", o.GuideFiles))
		}
		if o.SearchGuide != nil {
			mux.HandleFunc("GET "+consolePath+"guide", func(w http.ResponseWriter, r *http.Request) {
				serveMarkdown(w, o.SearchGuide(r.URL.Query().Get("search")), "nothing in the guide matches")
			})
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		switch {
		case o.RequireTLS && r.TLS == nil:
			plain(w, http.StatusBadRequest, "this port accepts only HTTPS, but the request came without TLS")
		case !websocket.Asked(r):
			mux.ServeHTTP(w, r)
		case o.AMQP == nil:
			plain(w, http.StatusForbidden, "this port does not accept AMQP over WebSocket; set websockets: yes in its listener")
		default:
			o.AMQP(w, r)
		}
	})
}

// metrics serves each request the metrics that it may see.
func (o *Options) metrics() http.Handler {
	all, nameless := o.Metrics.handler(), o.Metrics.namelessHandler()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if o.HidesNames != nil && o.HidesNames(r) {
			nameless.ServeHTTP(w, r)
			return
		}
		all.ServeHTTP(w, r)
	})
}

// authorized answers 403 if check, which may be nil, returns an error.
func authorized(check func(*http.Request) error, next http.Handler) http.Handler {
	if check == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := check(r); err != nil {
			plain(w, http.StatusForbidden, err.Error())
			return
		}
		next.ServeHTTP(w, r)
	})
}

// index says what is here.
func (o *Options) index(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/" && r.URL.Path != "/index.html" {
		plain(w, http.StatusNotFound, "there is no page "+r.URL.Path+"; see / for all pages")
		return
	}
	var b strings.Builder
	fmt.Fprintf(&b, "sluice, AMQP 1.0 router %s\n\n", o.Name)
	if o.Healthz {
		b.WriteString("/healthz   answers 200 while the router process runs\n/readyz    answers 200 if clients can use the router, or else 503 and the reason\n")
	}
	if o.Metrics != nil {
		b.WriteString("/metrics   metrics for Prometheus\n")
	}
	if o.Alerts != nil {
		b.WriteString("/alerts    the meaning of each alert, and what to do\n")
	}
	if o.AMQP != nil {
		b.WriteString("/console/  web console, for browsers\n")
		b.WriteString("any path   AMQP 1.0 over WebSocket, with the subprotocol amqp\n")
	}
	plain(w, http.StatusOK, strings.TrimSuffix(b.String(), "\n"))
}

// plain answers with a line of text.
func plain(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	io.WriteString(w, text+"\n")
}

// serveMarkdown answers with text, or with the status 404 and the message ifEmpty.
func serveMarkdown(w http.ResponseWriter, text, ifEmpty string) {
	if text == "" {
		plain(w, http.StatusNotFound, ifEmpty)
		return
	}
	w.Header().Set("Content-Type", "text/markdown; charset=utf-8")
	io.WriteString(w, text)
}
