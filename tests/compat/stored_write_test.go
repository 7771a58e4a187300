package compat

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	"golang.org/x/crypto/bcrypt"

	"sluice/tests/harness"
)

var writingRelease = flag.String("release", "", "have the release with this `number` write its archive in testdata/stored")

// TestWriteStoredFiles is "make stored-files". SLUICE_OLD_BIN may name a binary of the release, which saves building it.
func TestWriteStoredFiles(t *testing.T) {
	if *writingRelease == "" {
		t.Skip("needs -release")
	}
	i := slices.IndexFunc(releases, func(r *release) bool { return r.number == *writingRelease })
	if i < 0 {
		t.Fatalf("add %s to releases first", *writingRelease)
	}
	w := writer{t: t, home: t.TempDir(), version: version{name: *writingRelease, binary: os.Getenv("SLUICE_OLD_BIN"), release: releases[i]}}
	if w.binary == "" {
		w.version = releases[i].version(t)
	}
	w.writeUsers()
	r := record{Migrated: w.writeMigrated()}
	if w.since("0.2") {
		r.Rosters = w.writeMesh()
	}
	if w.since("0.6") {
		w.writeDeadLetters()
	}
	r.Contexts = w.writeContexts()
	r.Written = time.Now().UTC()
	w.writeJSON(recordFile, r)
	if !t.Failed() {
		w.pack(t, w.home)
	}
}

// A writer has a release write its files into home.
type writer struct {
	version
	t    *testing.T
	home string
}

func (w writer) sluice(format string, args ...any) string {
	w.t.Helper()
	return w.run(w.t, w.home, fmt.Sprintf(format, args...))
}

func (w writer) mkdir(name string) { must(w.t, os.Mkdir(filepath.Join(w.home, name), 0o700)) }

func (w writer) writeJSON(name string, value any) {
	text, err := json.MarshalIndent(value, "", "  ")
	must(w.t, err)
	writeFile(w.t, w.home, name, string(text))
}

// observe returns the JSON output of each command line, to which it appends flags.
func (w writer) observe(flags string, lines ...string) map[string]any {
	outputs := map[string]any{}
	for _, line := range lines {
		outputs[line] = parseJSON(w.t, w.sluice("%s%s", line, flags))
	}
	return outputs
}

func (w writer) writeUsers() {
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	must(w.t, err)
	w.mkdir("users")
	writeFile(w.t, w.home, "users/mixed", "hashed:"+string(hash)+"\nclear:{plain}secret\n")
	for _, file := range []string{"mixed", "scram"} {
		for _, user := range []string{"alice", "zoë"} {
			w.sluice("users add users/%s %s --password pass:secret", file, user)
		}
	}
}

func (w writer) writeContexts() map[string]any {
	writeFile(w.t, w.home, "oauth-token", "a.b.c")
	writeFile(w.t, w.home, "password", "secret")
	w.sluice("context add a --url amqp://127.0.0.1:1 --user alice --password env:SECRET --sasl plain --vhost v")
	w.sluice("context add b --url wss://127.0.0.1:2 --token-file oauth-token --no-hostname --insecure")
	w.sluice("context add c --url amqp://127.0.0.1:3 --user zoë --password file:password")
	w.sluice("context use b")
	lines := []string{"context list -o json", "context show a -o json", "context show b -o json", "context show c -o json"}
	if w.since("0.3") {
		lines = append(lines, "context show billing -o json") // from "mesh join"
	}
	return w.observe("", lines...)
}

func (w writer) writeMigrated() map[string]any {
	writeFile(w.t, w.home, "qdrouterd.conf", "router {\n routerId: A\n workerThreads: 4\n}\nlistener {\n addr: 127.0.0.1\n port: 0\n linkCapacity: 77\n}\n"+entities)
	w.sluice("migrate qdrouterd.conf --to migrated")
	r := harness.Start(w.t, readFile(w.t, w.home, "migrated/sluice.conf"), harness.Executable(w.binary))
	var lines []string
	for _, query := range []string{
		"router id", "listener host linkCapacity", "sslProfile name", "address prefix distribution",
		"linkRoute prefix direction containerId", "autoLink address direction containerId", "exchange name address",
		"binding exchangeName bindingKey nextHopAddress", "policy enableVhostPolicy", "vhost hostname allowUnknownUser groups",
	} {
		lines = append(lines, "manage query "+query)
	}
	return w.observe(" --url "+r.URL(), lines...)
}

// meshSections make up the mesh's configuration, each from the release that introduced it. Write values in the form in which
// management returns them.
var meshSections = []struct{ since, kind, attributes string }{
	{"0.3", "user", `{"name": "alice", "password": "secret"}`},
	{"0.3", "user", `{"name": "zoë", "password": "other secret"}`},
	{"0.3", "policy", `{"enableVhostPolicy": true}`},
	{"0.3", "vhost", `{"hostname": "$default", "maxConnectionsPerUser": 77, "groups": {
		"staff": {"users": "alice", "remoteHosts": "*", "sources": "orders*", "targets": "orders*"},
		"others": {"users": "*", "remoteHosts": "*", "sources": "*", "targets": "*", "allowDynamicSource": true, "allowAnonymousSender": true}}}`},
	{"0.3", "address", `{"prefix": "news", "distribution": "topic"}`},
	{"0.3", "address", `{"prefix": "alarms", "distribution": "multicast", "waitingHighCount": 7000}`},
	{"0.3", "linkRoute", `{"prefix": "broker", "direction": "in", "containerId": "broker"}`},
	{"0.4", "address", `{"pattern": "quotes/#", "withoutReceiver": "release"}`},
	{"0.5", "address", `{"prefix": "jobs", "workQueue": true}`},
	{"0.5", "address", `{"prefix": "ledger", "singleActive": true}`},
	{"0.5", "vhost", `{"hostname": "acme", "tenant": true, "groups": {"acme": {"users": "carol", "remoteHosts": "*", "sources": "*", "targets": "*"}}}`},
	{"0.6", "address", `{"prefix": "tasks", "workQueue": true, "retrySeconds": 300, "deadLetterAddress": "jobs"}`},
	{"0.7", "address", `{"prefix": "uploads", "workQueue": true, "acceptWhen": "queued", "deadLetterAddress": "jobs"}`},
	{"0.8", "address", `{"prefix": "images", "workQueue": true, "wholeBytes": 33554432}`},
	{"0.9", "address", `{"prefix": "events", "distribution": "topic", "keepSubscriptionSeconds": 900}`},
	{"0.9", "address", `{"pattern": "$share/billing/events/#", "retrySeconds": 3600, "deadLetterAddress": "jobs"}`},
	{"0.9", "address", `{"pattern": "$share/audit/events/orders/*", "selector": "total > 100 AND region = 'eu'", "clientId": "auditor"}`},
	{"0.9", "address", `{"prefix": "accounts", "messageGroups": true}`},
	{"0.9", "address", `{"prefix": "calls", "withoutReceiver": "pause", "wholeBytes": 0}`},
	{"0.9", "vhost", `{"hostname": "devices", "tenant": true, "groups": {"meters": {"users": "dave", "remoteHosts": "*", "sources": "*", "targets": "*",
		"maxMessagesPerSecond": 50, "requireUserId": true, "allowSharedSubscriptions": false, "allowManagementChanges": false}}}`},
}

// writeMesh creates sites and clients, and returns the rosters of the interior sites.
func (w writer) writeMesh() map[string]any {
	address := func() string { return fmt.Sprintf("127.0.0.1:%d", harness.FreePort(w.t)) }
	invite := func(name, flags string) {
		writeFile(w.t, w.home, name+".token", w.sluice("mesh invite %s %s", name, flags))
	}
	routers := map[string]*harness.Binary{}
	join := func(site, inviteFlags, joinFlags string) {
		invite(site, "--dir paris "+inviteFlags)
		w.sluice("mesh join file:%s.token --dir %[1]s --http none --listen %s %s", site, address(), joinFlags)
		routers[site] = w.startSite(w.t, w.home, site, "")
		carry(w.t, "orders."+site, false, 2, routers["paris"], routers[site])
	}
	clientHosts := ""
	if w.since("0.3") {
		clientHosts = "--client-hosts " + address()
	}
	w.sluice("mesh init paris --dir paris --http none --listen %s --address %s %s", address(), address(), clientHosts)
	routers["paris"] = w.startSite(w.t, w.home, "paris", "")
	join("rome", "", "--address "+address())
	join("shop", "--edge", "")
	join("closed", "--edge", "")

	ca := "paris"
	if w.since("0.3") {
		for _, client := range []string{"billing", "fired"} {
			invite(client, "--client --dir paris")
			w.sluice("mesh join file:%s.token --dir %[1]s", client)
		}
		w.applyMesh()
		ca = "rome"
		w.sluice("mesh move rome --dir paris")
		w.sluice("mesh rotate --dir rome")
		w.await(w.t, w.home, "mesh renew --dir billing", "")
		w.await(w.t, w.home, "mesh renew --dir fired", "")
		w.await(w.t, w.home, "mesh rotate --finish --dir rome", "")
		// Only the revocations may keep these two out, so they need the certificates of the new key.
		w.await(w.t, w.home, "stat general --context fired", "paris")
		for site := range routers {
			w.awaitCopy("rome/ca.pem", site+"/ca.pem")
		}
		w.sluice("mesh revoke fired --dir rome")
		invite("late", "--client --dir rome")
	}
	routers["closed"].Stop()
	w.sluice("mesh revoke closed --dir %s", ca)
	invite("oslo", "--edge --dir "+ca)
	for _, site := range []string{"paris", "rome", "shop"} {
		w.awaitCopy(ca+"/crl.pem", site+"/crl.pem")
	}
	for _, r := range routers {
		r.Stop()
	}
	rosters := map[string]any{}
	for _, site := range []string{"paris", "rome"} { // one has the CA's record, and the other only the CRL
		rosters[site] = parseJSON(w.t, w.sluice("mesh list -o json --dir %s", site))
	}
	return rosters
}

func (w writer) awaitCopy(original, replica string) {
	w.t.Helper()
	if !harness.Eventually(harness.Patience, func() bool { return readFile(w.t, w.home, original) == readFile(w.t, w.home, replica) }) {
		w.t.Fatalf("%s differs from %s", replica, original)
	}
}

// applyMesh applies two versions of the configuration, of which the second is mesh.json, and exports that.
func (w writer) applyMesh() {
	sections := map[string][]any{}
	for _, s := range meshSections {
		if w.since(s.since) {
			sections[s.kind] = append(sections[s.kind], parseJSON(w.t, s.attributes))
		}
	}
	w.writeJSON("mesh-before.json", map[string]any{"user": sections["user"]})
	w.writeJSON("mesh.json", sections)
	for _, file := range []string{"mesh-before.json", "mesh.json"} {
		writeFile(w.t, w.home, "applied.yaml", readFile(w.t, w.home, file))
		w.await(w.t, w.home, "mesh apply applied.yaml --yes --dir paris", "")
	}
	must(w.t, os.Remove(filepath.Join(w.home, "applied.yaml")))
	if w.since("0.4") {
		w.mkdir("exports")
		for file, flags := range map[string]string{"shown.conf": "", "shown.yaml": "-o yaml", "shown.json": "-o json"} {
			writeFile(w.t, w.home, "exports/"+file, w.sluice("mesh show --dir paris %s", flags))
		}
	}
}

// workQueues has the queue jobs, whose dead letters go to the queue failed.
var workQueues = harness.Loopback + "address {\nprefix: jobs\nworkQueue: yes\ndeadLetterAddress: failed\n}\naddress {\nprefix: failed\nworkQueue: yes\n}\n"

// writeDeadLetters has a worker reject some jobs, and saves them as the guide says.
func (w writer) writeDeadLetters() {
	jobs := []*amqp.Message{
		{Value: "notes.txt"},
		{Value: `größe "2"`, Properties: &amqp.MessageProperties{Subject: new("resize")}, ApplicationProperties: map[string]any{"k": "v"}},
	}
	if w.since("0.7") { // 0.6 saves only a text for other bodies
		jobs = append(jobs, &amqp.Message{Value: map[string]any{"width": int32(640), "tags": []any{"a", true}}}, &amqp.Message{
			Header:      &amqp.MessageHeader{Durable: true, Priority: 4},
			Annotations: amqp.Annotations{"x-opt-origin": "camera"},
			Properties: &amqp.MessageProperties{
				MessageID: amqp.UUID{1, 2, 3}, CorrelationID: uint64(7), ContentType: new("image/png"), GroupID: new("g"),
				CreationTime: new(time.UnixMilli(1700000000123)),
			},
			ApplicationProperties: map[string]any{"small": uint8(1), "large": int64(1) << 60, "ratio": 0.5},
			Data:                  [][]byte{{0, 0xff, '\n'}, {0x80}},
		})
	}
	r := harness.Start(w.t, workQueues, harness.Executable(w.binary))
	ctx, cancel := context.WithTimeout(w.t.Context(), harness.Patience)
	defer cancel()
	worker, err := session(ctx, w.t, r).NewReceiver(ctx, "jobs", nil)
	must(w.t, err)
	producer, err := session(ctx, w.t, r).NewSender(ctx, "jobs", nil)
	must(w.t, err)
	w.mkdir("jobs")
	for i, job := range jobs {
		encoded, err := job.MarshalBinary()
		must(w.t, err)
		writeFile(w.t, w.home, fmt.Sprintf("jobs/%d.amqp", i), string(encoded))
		_, err = producer.SendWithReceipt(ctx, job, nil)
		must(w.t, err)
		m, err := worker.Receive(ctx, nil)
		must(w.t, err)
		must(w.t, worker.RejectMessage(ctx, m, &amqp.Error{Condition: "example:unreadable", Description: "cannot read it"}))
	}
	writeFile(w.t, w.home, "failed.jsonl", w.sluice("receive failed --json --quiet --count %d --url %s", len(jobs), r.URL()))
}
