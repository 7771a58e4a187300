package web

import (
	"context"
	"net/http"
)

// Auth says who may ask for what is not for everybody: those with a client
// certificate that TLS has verified, or a user with a password.
type Auth struct {
	// Verify checks the password of a user who asks from that address; nil where there
	// are no users. An error means that it could not be checked now.
	Verify func(ctx context.Context, from, user, password string) (bool, error)
}

// guard lets those through to h who have shown who they are.
func (a *Auth) guard(h http.Handler) http.Handler {
	if a == nil {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
			h.ServeHTTP(w, r)
			return
		}
		if a.Verify == nil {
			plain(w, http.StatusForbidden, "log in with a client certificate")
			return
		}
		user, password, given := r.BasicAuth()
		ok := false
		if given {
			var err error
			if ok, err = a.Verify(r.Context(), r.RemoteAddr, user, password); err != nil {
				w.Header().Set("Retry-After", "1")
				plain(w, http.StatusServiceUnavailable, err.Error())
				return
			}
		}
		if !ok {
			w.Header().Set("WWW-Authenticate", `Basic realm="sluice", charset="UTF-8"`)
			plain(w, http.StatusUnauthorized, "log in with user name and password, or with a client certificate")
			return
		}
		h.ServeHTTP(w, r)
	})
}
