package main

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"

	"sluice/deploy"
	"sluice/router"
	"sluice/router/control/config"
)

// routerYAML allows a producer 250 unsettled messages, and reports a stalled receiver after 3 s instead of 30.
const routerYAML = `
router: {mode: interior, stuckDeliverySeconds: 3}
listener:
  - {host: 127.0.0.1, port: 0, linkCapacity: 250}
  - {host: 127.0.0.1, port: 0, role: inter-router}
  - {host: 127.0.0.1, port: 0, http: true}
address:
  - {prefix: orders, workQueue: true}
`

// A mesh is the running routers, by ID.
type mesh map[string]*router.Router

// start adds a router that connects to all the others.
func (m mesh) start(id string) error {
	var connectors []string
	for _, peer := range m {
		port := peer.Addrs()[1].(*net.TCPAddr).Port
		connectors = append(connectors, fmt.Sprintf("{host: 127.0.0.1, port: %d, role: inter-router}", port))
	}
	text := routerYAML + "connector: [" + strings.Join(connectors, ", ") + "]\n"
	cfg, problems := config.LoadText(id+".yaml", text, config.Options{ID: id})
	if err := problems.Err(); err != nil {
		return err
	}
	r, err := router.Start(router.Options{Config: cfg, Version: "demo", Guide: deploy.Guide, SearchGuide: deploy.Search, GuideFiles: deploy.Files(), Alerts: deploy.Alert})
	if err != nil {
		return err
	}
	m[id] = r
	return nil
}

// stop shuts a router down as SIGTERM would.
func (m mesh) stop(id string) {
	_ = m[id].Close() // always nil
	delete(m, id)
}

func (m mesh) close() {
	for id := range m {
		m.stop(id)
	}
}

// bufferBytes returns the memory that all routers together use for messages.
func (m mesh) bufferBytes() (float64, error) {
	var sum float64
	for _, r := range m {
		bytes, err := metric(r, "sluice_buffer_bytes")
		if err != nil {
			return 0, err
		}
		sum += bytes
	}
	return sum, nil
}

func httpURL(r *router.Router) string { return "http://" + r.HTTPAddrs()[0].String() }

// metric reads a Prometheus metric that has no labels.
func metric(r *router.Router, name string) (float64, error) {
	response, err := http.Get(httpURL(r) + "/metrics")
	if err != nil {
		return 0, err
	}
	defer response.Body.Close() //nolint:errcheck
	lines := bufio.NewScanner(response.Body)
	for lines.Scan() {
		if value, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			return strconv.ParseFloat(value, 64)
		}
	}
	return 0, fmt.Errorf("%s has no metric %s", response.Request.URL, name)
}
