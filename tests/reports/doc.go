// Package reports tests what routers tell an operator who is elsewhere or comes later: the metrics that an interior router serves for
// its edge routers, and the message log.
package reports
