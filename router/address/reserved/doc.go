// Package reserved identifies the addresses that belong to the routers themselves. Every feature that names an address
// consults it: link routes, receivers, auto-links, exchanges, tenants, address settings, and the announcements of other
// routers.
package reserved
