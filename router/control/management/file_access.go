package management

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode"

	"sluice/router/control/config"
	"sluice/router/control/internal/meshdir"
	"sluice/router/control/schema"
)

// checkFileAccess enforces managementFileAccess and protects mesh directories, before anything is
// opened. An UPDATE may repeat the values in its entity's row, which is nil for CREATE.
func (d *Desk) checkFileAccess(q *request, k *kind, a attributes, row []any) error {
	for name, v := range a {
		value, _ := v.(string)
		attr := k.schema.Attribute(name)
		if i := k.column(name); !namesFile(attr, value) || (row != nil && i >= 0 && row[i] == value) {
			continue
		}
		if err := d.mayNameFiles(q, name); err != nil {
			return err
		}
		if err := d.checkPath(attr, value); err != nil {
			return &Status{statusForbidden, fmt.Sprintf("%s: '%s' cannot be '%s': %v; use another path, or the configuration file", statusWords[statusForbidden], name, brief(value), err)}
		}
	}
	return nil
}

// largeRequest is the size in bytes above which a request may be streamed. Its connection then cannot record it as local.
const largeRequest = 64 << 10

func (d *Desk) mayNameFiles(q *request, attribute string) error {
	who := "a remote client"
	remedy := "connect from the router's own machine, or set managementFileAccess: any"
	switch setting := d.router.Self().ManagementFileAccess; {
	case setting == "none":
		who = "management"
		remedy = "or change managementFileAccess"
	case setting == "any" || !q.remote:
		return nil
	case q.size > largeRequest:
		who = fmt.Sprintf("a request of %d bytes, whose origin is not known to be local,", q.size)
		remedy = "send a smaller request from the router's own machine, or set managementFileAccess: any"
	}
	return &Status{statusForbidden, fmt.Sprintf("%s: %s may not name a file, directory or environment variable in '%s'; use the configuration file, %s in the router section",
		statusWords[statusForbidden], who, attribute, remedy)}
}

// checkPath keeps an attribute out of mesh directories, whatever managementFileAccess says. A router
// that is not a site may become one.
func (d *Desk) checkPath(a *schema.Attribute, value string) error {
	switch {
	case a.Hidden:
		path, isFile := strings.CutPrefix(passwordForm(value), "file:")
		if !isFile {
			return nil
		}
		value = path
	case a.Name == "meshDir" && !meshdir.Protected(value) && !slices.ContainsFunc(d.router.SSLProfiles(), ofRunningSite):
		return nil
	}
	return meshdir.Admit(value)
}

func ofRunningSite(p config.SSLProfile) bool { return p.MeshDir != "" && meshdir.Protected(p.MeshDir) }

// passwordForm returns the value of a password attribute from its first letter on, where a prefix such as "file:" would
// begin.
func passwordForm(value string) string {
	return strings.TrimLeftFunc(value, func(r rune) bool { return !unicode.IsLetter(r) })
}

// namesFile reports whether a value makes the router use its file system or environment.
func namesFile(a *schema.Attribute, value string) bool {
	switch {
	case value == "":
		return false
	case a.Hidden:
		value = passwordForm(value)
		return strings.HasPrefix(value, "file:") || strings.HasPrefix(value, "env:")
	case a.Name == "outputFile":
		return value != "stderr" && value != "stdout" && value != "syslog"
	}
	return a.Type == schema.Path || strings.HasSuffix(a.Name, "File") || strings.HasSuffix(a.Name, "Dir")
}

// maxLocalRequests bounds the records of requests that never reached the agent.
const maxLocalRequests = 1 << 14

// localRequests are the pending changes from local clients, counted by digest. Nothing in a message
// proves its origin, not even reply-to, and messages reach the agent by many paths. So a request is
// remote unless the connection that received it has recorded it here.
type localRequests struct {
	mu      sync.Mutex
	pending map[[sha256.Size]byte]int
}

// TrackLocal makes the agent treat a request as remote unless it was first passed to the returned
// function, which is safe for concurrent use. It is called before Run.
func (a *Agent) TrackLocal() func(message []byte) {
	a.local = &localRequests{pending: make(map[[sha256.Size]byte]int)}
	return a.local.add
}

func (l *localRequests) add(message []byte) {
	if len(message) > maxRequest {
		return
	}
	if q, err := decode(message); err != nil || !changes(q.operation) {
		return
	}
	key := bareDigest(message)
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending) >= maxLocalRequests {
		clear(l.pending)
	}
	l.pending[key]++
}

// take removes a request, and reports whether it was there.
func (l *localRequests) take(message []byte) bool {
	key := bareDigest(message)
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.pending[key]
	l.pending[key] = n - 1
	if n <= 1 {
		delete(l.pending, key)
	}
	return n > 0
}

// bareDigest hashes the part of a request that forwarding leaves unchanged.
func bareDigest(message []byte) [sha256.Size]byte {
	return sha256.Sum256(bareMessage(message))
}
