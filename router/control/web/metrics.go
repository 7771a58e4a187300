package web

import (
	"github.com/prometheus/client_golang/prometheus"
)

func gauge(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("sluice_"+name, help, labels, nil)
}

var (
	descConnections = gauge("connections", "Open connections.")
	descConnTotal   = gauge("connections_total", "Connections opened.")
	descLinks       = gauge("links", "Attached links.")
	descAddresses   = gauge("addresses", "Addresses in use.")
	descAttaches    = gauge("attaches_total", "Link attaches requested, including refused ones.")
	descRefusals    = gauge("attaches_refused_total", "Link attaches refused.")
	descRefused     = gauge("refusals_total", "Refusals by kind: connection, login, link, message or site.", "kind")
	descStage       = gauge("stage_bytes", "Buffered message bytes: session (not yet routed), content (at an address) or outgoing (awaiting a socket).", "stage")
	descChunks      = gauge("buffer_bytes", "Memory used by message buffers.")
	descHeld        = gauge("links_held", "Incoming links paused by backpressure.")
	descNoCredit    = gauge("links_without_credit", "Links whose senders have no credit.")
	descFull        = gauge("addresses_full", "Addresses at their high watermark.")
	descGate        = gauge("addresses_full_total", "Times an address reached its high watermark.")
	descWaiting     = gauge("deliveries_waiting", "Messages awaiting receiver credit.")
	descOldest      = gauge("oldest_unsettled_seconds", "Age of the oldest message that a client or broker at this router has not settled.")
	descIngress     = gauge("deliveries_ingress_total", "Messages received.")
	descEgress      = gauge("deliveries_egress_total", "Messages sent to receivers.")
	descDropped     = gauge("deliveries_dropped_total", "Messages dropped, by cause.", "cause")
	descSentBack    = gauge("deliveries_sent_back_total", "Undelivered messages returned to their senders.")
	descReturned    = gauge("deliveries_returned_total", "Undelivered messages returned to (given) or by (taken) other routers.", "direction")
	descRetried     = gauge("deliveries_redelivered_total", "Messages offered again after a receiver disconnected, or a worker of a work queue or shared subscription refused them.")
	descTimedOut    = gauge("deliveries_unsettled_timeout_total", "Messages reclaimed after unsettledTimeoutSeconds.")
	descSpans       = gauge("trace_spans_total", "Trace spans exported or lost.", "result")
	descLogLines    = gauge("log_lines_dropped_total", "Log lines dropped because the output was blocked or failed.")
	descInternal    = gauge("internal_errors_total", "Internal errors that cost only a connection, link or request. The log has the stack.")
	descLastCrash   = gauge("last_crash_timestamp_seconds", "Unix time of the last crash that left a report; 0 if none.")
	descStuck       = gauge("deliveries_stuck", "Messages unsettled for longer than stuckDeliverySeconds.")
	descLinksStuck  = gauge("links_stuck", "Links with a message unread or unsettled for longer than stuckDeliverySeconds.")
	descMemory      = gauge("memory_bytes", "Process memory, by purpose.", "part")
	descMemoryWaits = gauge("connections_short_of_memory", "Connections throttled by memory pressure.")
	descMemoryLimit = gauge("memory_limit_bytes", "Process memory limit; 0 if unlimited.")
	descBufferLimit = gauge("buffer_limit_bytes", "Buffer memory limit, enforced by throttling senders; 0 if unlimited.")
	descMeshConfig  = gauge("mesh_config_version", "Version of the mesh configuration in force; 0 if none.")
	descWebSockets  = gauge("websockets", "Open WebSocket connections.")
	descInfo        = gauge("info", "Always 1. The labels describe the router.", "version", "id", "mode")
	descDuration    = gauge("measurement_seconds", "Time taken to collect these metrics.")
	descOutcomes    = gauge("deliveries_outcomes_total", "Messages by the outcome reported to the sender, or presettled.", "outcome")
)
