package interop

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/terminal"
)

// The README's commands connect two sites. A directory and free ports stand in for each machine.
func TestReadmeSites(t *testing.T) {
	all := parts(t, "README.md")
	machines := all[slices.IndexFunc(all, func(p part) bool { return p.title == "Several sites" })].find("sh")
	commands := strings.NewReplacer("\n", "\n$ ",
		"office.example.com", "127.0.0.1:55671 --listen 127.0.0.1:5673 --http none",
		"file:shop.token", "file:../shop.token --listen 127.0.0.1:5674 --http none",
	).Replace("\n" + machines[0] + "mkdir shop; cd shop\n" + machines[1] + "cd ..")
	s := terminal.New(t)
	s.Play(s.Ports().Replace(commands + `
$ sluice send greetings hello --url amqp://127.0.0.1:5674 &
$ sluice receive greetings --count 1 --url amqp://127.0.0.1:5673
hello
$ sluice mesh apply sluice-mesh/mesh.yaml
`))
}

// Every request is answered, and none is resent, while four of six workers and one site's router are killed.
func TestServiceAtTwoSites(t *testing.T) {
	s := terminal.New(t)
	s.InstallProton()
	for _, name := range []string{"service.py", "caller.py"} {
		s.Install(name, "python3", filepath.Join(harness.Root(), "deploy/examples/request-reply", name))
	}
	s.Varying = regexp.MustCompile(`\d{14}|\d+ of \d+ requests|\d+ answered twice`)
	s.Play(s.Ports().Replace(`
$ echo 'address: [{prefix: upper, workQueue: true, retrySeconds: 10}]' > mesh.yaml
$ sluice mesh init paris --dir paris --address 127.0.0.1:55671 --listen 127.0.0.1:5673 --http none
$ sluice run -c paris/sluice.conf 2> paris.log & paris=$!
$ sluice mesh apply mesh.yaml --dir paris
site   version         state
paris  20261230173052  current
$ sluice mesh invite rome --dir paris | sluice mesh join - --dir rome --address 127.0.0.1:55672 --listen 127.0.0.1:5674 --http none
$ sluice run -c rome/sluice.conf 2> rome.log & rome=$!
$ service.py amqp://127.0.0.1:5673 paris-1 & p1=$!
$ service.py amqp://127.0.0.1:5673 paris-2 & p2=$!
$ service.py amqp://127.0.0.1:5673 paris-3 & p3=$!
$ service.py amqp://127.0.0.1:5674 rome-1 & r1=$!
$ service.py amqp://127.0.0.1:5674 rome-2 & r2=$!
$ service.py amqp://127.0.0.1:5674 rome-3 & r3=$!
$ caller.py amqp://127.0.0.1:5673 & caller=$!
first reply from paris-1: HELLO
first reply from paris-2: HELLO
first reply from paris-3: HELLO
first reply from rome-1: HELLO
first reply from rome-2: HELLO
first reply from rome-3: HELLO
$ for pid in $p1 $r1 $p2 $r2 $rome; do sleep 3; kill -9 $pid; done
$ sleep 3; kill $caller; wait $caller
2201 of 2201 requests answered, 0 unanswered
0 resent, 5 answered twice
`))
}
