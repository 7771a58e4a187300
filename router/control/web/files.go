package web

import (
	"cmp"
	"errors"
	"io/fs"
	"mime"
	"net/http"
	"os"
	"path"
	"strings"

	"sluice/router/control/internal/meshdir"
)

// types are what systems without a table of types do not know.
var types = map[string]string{".json": "application/json", ".woff2": "font/woff2"}

func typeOf(extension string) string {
	return cmp.Or(types[extension], mime.TypeByExtension(extension), "application/octet-stream") // it is not guessed
}

// files serves the regular files below a directory, index.html for a directory.
// Nothing outside of it is reached, by whatever name or symbolic link; what begins
// with a dot, and the contents of directories, are not shown.
func files(dir string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Allow", "GET, HEAD")
			plain(w, http.StatusMethodNotAllowed, "files can only be read; use GET or HEAD")
			return
		}
		// Opened for each request, so that the directory may be replaced.
		root, err := os.OpenRoot(dir)
		if err != nil {
			plain(w, http.StatusNotFound, "the directory httpRootDir of this listener does not exist")
			return
		}
		defer root.Close()
		name := strings.TrimPrefix(path.Clean("/"+r.URL.Path), "/")
		if name == "" {
			name = "."
		}
		info, err := stat(root, name)
		if err == nil && info.IsDir() {
			if !strings.HasSuffix(r.URL.Path, "/") {
				w.Header().Set("Location", path.Base(name)+"/") // relative links work from there
				w.WriteHeader(http.StatusMovedPermanently)
				return
			}
			name = path.Join(name, "index.html")
			info, err = stat(root, name)
		}
		if err != nil || !info.Mode().IsRegular() {
			plain(w, http.StatusNotFound, "there is no such file")
			return
		}
		f, err := root.Open(name)
		if err != nil {
			plain(w, http.StatusNotFound, "there is no such file")
			return
		}
		defer f.Close()
		if info, err = f.Stat(); err != nil || meshdir.Recheck(dir, dir+"/"+name, info) != nil {
			plain(w, http.StatusNotFound, "there is no such file")
			return
		}
		w.Header().Set("Content-Type", typeOf(path.Ext(name)))
		http.ServeContent(w, r, name, info.ModTime(), f)
	})
}

var errHidden = errors.New("hidden")

func stat(root *os.Root, name string) (fs.FileInfo, error) {
	if name != "." {
		for part := range strings.SplitSeq(name, "/") {
			if strings.HasPrefix(part, ".") {
				return nil, errHidden
			}
		}
	}
	return root.Stat(name)
}
