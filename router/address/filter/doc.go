// Package filter compiles the filters of a link's source and evaluates them on
// encoded messages. It has no locks, goroutines or I/O.
//
// Four forms compile to one expression tree: JMS selectors (Jakarta Messaging
// 3.1, section 3.8.1) and the SQL, properties and application-properties filters
// of AMQP Filter Expressions 1.0.
//
// A Filter and a Set are immutable. A Message is the scratch space of one
// goroutine: it decodes each section at most once, for all filters, and does not
// allocate once its buffers have grown.
//
// Filters and messages both come from clients, so size, depth and the work for
// one message are bounded. Work is counted in steps. A caller bounds their sum with
// Message.Limit, or spreads it over several calls with a Cursor.
//
// In a selector, dividing an integer by zero matches nothing. SQL filters lack the
// constants INF and NAN, and language tags.
package filter
