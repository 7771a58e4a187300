package management

import "sluice/router/control/config"

// AMQPValue is the former name of config.AMQPValue.
//
// Deprecated: Use [config.AMQPValue].
func AMQPValue(v any) any { return config.AMQPValue(v) }

// UnnamedAs is the former name of config.Unnamed.
//
// Deprecated: Use [config.Unnamed].
func UnnamedAs(kind, host, port string) string { return config.Unnamed(kind, host, port) }

// Listener wraps the configuration of a listener.
//
// Deprecated: Use [config.Listener].
type Listener struct{ config.Listener }
