package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"strings"
	"time"
)

//go:embed page
var content embed.FS

// policy lets the page load nothing from elsewhere, and no other page show it in a frame.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Handler serves the page below a path, such as /console/.
func Handler(path string) http.Handler {
	files, err := fs.Sub(content, "page")
	if err != nil {
		panic(err)
	}
	tag := version(files)
	serve := http.StripPrefix(strings.TrimSuffix(path, "/"), http.FileServerFS(files))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setHeaders(w.Header(), tag)
		serve.ServeHTTP(w, r)
	})
}

// GuideFiles serves the guide's pictures, and the files that it links to, below a path. Every file but a picture is plain text,
// because the policy would let the page run an example as a script.
func GuideFiles(path string, files fs.FS) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := strings.TrimPrefix(r.URL.Path, path)
		data, err := fs.ReadFile(files, name)
		if err != nil {
			http.Error(w, "the guide has no such file", http.StatusNotFound)
			return
		}
		contentType := "text/plain; charset=utf-8"
		switch {
		case strings.HasSuffix(name, ".png"):
			contentType = "image/png"
		case strings.HasSuffix(name, ".svg"):
			contentType = "image/svg+xml"
		}
		sum := sha256.Sum256(data)
		setHeaders(w.Header(), `"`+hex.EncodeToString(sum[:12])+`"`)
		w.Header().Set("Content-Type", contentType)
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(data))
	})
}

func setHeaders(h http.Header, tag string) {
	h.Set("Content-Security-Policy", policy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-cache") // ask whether it has changed
	h.Set("ETag", tag)
}

// version is a tag that changes with any of the files.
func version(files fs.FS) string {
	sum := sha256.New()
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := fs.ReadFile(files, name)
		sum.Write(b)
		return err
	})
	if err != nil {
		panic(err)
	}
	return `"` + hex.EncodeToString(sum.Sum(nil)[:12]) + `"`
}
