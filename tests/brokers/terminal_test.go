package brokers

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/terminal"
)

// Clients of a mesh, with a certificate or a password, reach a topic at an edge site and a queue that a reload has added.
func TestSitesWithQueue(t *testing.T) {
	r := sharedRabbit(t)
	queue := unique("orders")
	r.declare(t, "/queues/"+queue, quorum)
	broker := r.quietConnector() + strings.ReplaceAll(recipe(t, "Waypoints"), "/queues/orders", "/queues/"+queue)
	const mesh = `address: [{prefix: news, distribution: topic}, {prefix: orders, waypoint: true}]
user: [{name: alice, password: "env:ALICE_PASSWORD"}]`
	s := terminal.New(t)
	must(t, os.WriteFile(filepath.Join(s.Dir, "broker.conf"), []byte(broker), 0o600))
	must(t, os.WriteFile(filepath.Join(s.Dir, "mesh.yaml"), []byte(mesh), 0o600))
	s.Varying = regexp.MustCompile(`\d{14}`)
	s.Repeated = regexp.MustCompile(`^sluice (mesh apply|send)`)
	s.Play(s.Ports().Replace(`
$ sluice mesh init paris --dir paris --address localhost:55671 --client-hosts localhost:5671 --listen 127.0.0.1:5673 --http none
$ sluice run -c paris/sluice.conf &
$ sluice mesh invite shop --edge --dir paris > shop.token
$ sluice mesh join file:shop.token --dir shop --listen 127.0.0.1:5674 --http none
$ sluice run -c shop/sluice.conf &
$ sluice mesh invite --client billing --dir paris > billing.token
$ sluice mesh join file:billing.token --dir billing
$ sluice stat connections --context billing
$ export ALICE_PASSWORD=wonderland
$ sluice mesh apply mesh.yaml --dir paris
site   version         state
paris  20300131120000  current
shop   20300131120000  current
$ sluice mesh ca ca.pem --dir paris
$ sluice receive 'news/#' --count 1 --url amqp://127.0.0.1:5674 &
$ sluice send news/sport goal --url amqps://localhost:5671 --cacert ca.pem --user alice --password env:ALICE_PASSWORD
[news/sport] goal
$ cat broker.conf >> paris/sluice.conf
$ sluice reload --url amqp://127.0.0.1:5673
$ sluice send orders tea --url amqp://127.0.0.1:5674
$ sluice receive orders --count 1 --context billing
tea
`))
}

// TestGuideBrokers runs the example with which the chapter on brokers begins.
func TestGuideBrokers(t *testing.T) {
	r := sharedRabbit(t)
	queue := "/queues/" + unique("orders")
	r.declare(t, queue, quorum)
	port := strconv.Itoa(harness.FreePort(t))
	// A reader is slower than the connector.
	wait := "$ until sluice stat linkroutes --url amqp://127.0.0.1:" + port + " | grep -w active; do sleep 0.1; done\n"
	terminal.New(t).Chapter("brokers",
		"/queues/orders", queue, "5672", strconv.Itoa(r.port), "5673", port, "$ sluice send", wait+"$ sluice send")
}
