package tracing

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

const tracesPath = "/v1/traces"

// tracesURL accepts a collector's base URL or its traces endpoint.
func tracesURL(collector string) *url.URL {
	u, err := url.Parse(collector)
	if err != nil {
		return &url.URL{Opaque: collector} // every request reports the error
	}
	u.Path = strings.TrimSuffix(strings.TrimRight(u.Path, "/"), tracesPath) + tracesPath
	return u
}

// readEnvironment applies OpenTelemetry's standard variables.
func (e *Exporter) readEnvironment(router string) {
	e.resource = map[string]string{"service.name": "sluice", "service.instance.id": router}
	maps.Copy(e.resource, e.pairs("OTEL_RESOURCE_ATTRIBUTES"))
	e.resource["service.name"] = cmp.Or(os.Getenv("OTEL_SERVICE_NAME"), e.resource["service.name"])

	e.headers = make(http.Header)
	for name, value := range e.pairs(exporterVariable("HEADERS")) {
		e.headers.Set(name, value)
	}
	e.headers.Set("Content-Type", "application/x-protobuf")

	e.timeout = patience
	if name := exporterVariable("TIMEOUT"); os.Getenv(name) != "" {
		if ms, err := strconv.ParseUint(os.Getenv(name), 10, 31); err == nil && ms > 0 {
			e.timeout = time.Duration(ms) * time.Millisecond
		} else {
			e.log.Warn().Msgf("%s is ignored; use a positive number of milliseconds", name)
		}
	}
	switch name := exporterVariable("COMPRESSION"); strings.ToLower(os.Getenv(name)) {
	case "", "none":
	case "gzip":
		e.headers.Set("Content-Encoding", "gzip")
	default:
		e.log.Warn().Msgf("%s is ignored; use gzip or none", name)
	}
}

// exporterVariable names the variable for an option. The one specific to traces takes precedence.
func exporterVariable(option string) string {
	if name := "OTEL_EXPORTER_OTLP_TRACES_" + option; os.Getenv(name) != "" {
		return name
	}
	return "OTEL_EXPORTER_OTLP_" + option
}

// pairs parses a variable of the form key=value,key=value. Values may be secret, and are not logged.
func (e *Exporter) pairs(variable string) map[string]string {
	pairs := make(map[string]string)
	for i, entry := range strings.Split(os.Getenv(variable), ",") {
		key, value, ok := strings.Cut(entry, "=")
		value, err := url.PathUnescape(strings.TrimSpace(value))
		if key = strings.TrimSpace(key); ok && key != "" && err == nil && utf8.ValidString(key+value) {
			pairs[key] = value
		} else if strings.TrimSpace(entry) != "" {
			e.log.Warn().Msgf("entry %d of %s is ignored; use key=value with a percent-encoded value", i+1, variable)
		}
	}
	return pairs
}
