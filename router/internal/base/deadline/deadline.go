package deadline

import "sluice/amqp/transport"

// A Timer ends a wait under the lock of a connection.
type Timer = transport.Timer
