// Package web serves HTTP: health, metrics, files, and the requests that become
// WebSockets.
//
//	/healthz  the process is alive: 200 OK
//	/readyz   it serves: 200, else 503 with the reason
//	/metrics  Prometheus text, with or without the names of addresses and clients
//	/console/ the web console (package console)
//	/         files, if there is a directory of them; else browsers are sent to the console, and others told what there is
//
// What is measured is read from the router when it is asked for; nothing on
// the message path knows that metrics exist.
package web
