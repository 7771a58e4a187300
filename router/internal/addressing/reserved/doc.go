// Package reserved tells which addresses belong to the routers themselves. Every way to an address
// asks it: link routes, receivers, auto-links, exchanges, tenants, address settings, and the
// announcements of other routers.
package reserved
