package enroll

import (
	"os"
	"runtime"
	"time"

	"sluice/router/control/internal/filewatch"
)

// failureLifetime is how long an error is cached. Its cause, such as a lack of descriptors, may lie outside the files.
const failureLifetime = 2 * time.Second

// A registryCache is an immutable copy of the CA's state. It answers every request that needs no new certificate, so that a
// request from an unauthenticated peer costs only a few stat calls, however many sites there are.
type registryCache struct {
	stamp filewatch.Stamp
	// pinned keeps the registry's inode in use. A later version could otherwise get the same number,
	// and within one tick of the file system's clock also the same stamp.
	pinned *os.File
	loaded time.Time

	err      error // why the fields below are missing
	sites    index
	crl      *crl
	lifetime time.Duration // of certificates
}

// newCache loads the CA's state. It takes the stamp of the files before it reads them, so a change in between only causes
// another load.
func (d Dir) newCache() *registryCache {
	c := &registryCache{loaded: time.Now()}
	if runtime.GOOS != "windows" { // where an open file cannot be replaced
		c.pinned, _ = os.Open(d.Path(registryFile)) // withAuthority reports a failure
	}
	c.stamp = filewatch.NewStamp(d.Path(registryFile), d.Path(CRLFile), d.Path(CAFile), d.Path(caKeyFile), d.Path(nextKeyFile), d.Path(versionFile))
	c.err = d.withAuthority(func(a *authority) error {
		c.sites = a.index()
		c.crl = a.crl
		c.lifetime = time.Duration(a.LifetimeSeconds) * time.Second
		return nil
	})
	return c
}

func (c *registryCache) current() bool {
	return c != nil && c.stamp.Current() && (c.err == nil || time.Since(c.loaded) < failureLifetime)
}

func (c *registryCache) close() {
	if c != nil && c.pinned != nil {
		_ = c.pinned.Close()
	}
}

// cached returns the CA's state, with every change that was complete before the call.
func (m *Member) cached() *registryCache {
	if c := m.cache.Load(); c.current() && c == m.cache.Load() { // a cache that was replaced meanwhile no longer pins its file
		return c
	}
	return m.loadCache()
}

// loadCache replaces the cache, and puts its CRL in force.
func (m *Member) loadCache() *registryCache {
	c := m.dir.newCache()
	m.cache.Swap(c).close()
	if c.err == nil {
		m.adopt(c.crl)
	}
	return c
}
