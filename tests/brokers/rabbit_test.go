package brokers

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/tests/harness"
)

// A rabbit is a RabbitMQ in a folder and on ports of its own. It has nothing to do with the one that Debian would start.
type rabbit struct {
	t    testing.TB
	dir  string
	sbin string // its scripts
	bin  string // where conda-forge's build has its Erlang
	cmd  *exec.Cmd

	port, distPort, epmdPort int
}

// shared is the RabbitMQ 4.2 that tests use in turn, each with its own queues. TestMain closes it.
var shared *rabbit

// sharedRabbit returns the shared broker, which has default settings.
func sharedRabbit(t testing.TB) *rabbit {
	t.Helper()
	if shared == nil {
		shared = newRabbit(t, "4.2", "", "kept", "kept-auto", "answers")
	}
	shared.use(t)
	return shared
}

// findRabbit locates an installation by its plugin directory. That also rules out the wrapper of a system package, which would
// switch to the system's user and data.
func findRabbit(t testing.TB, version string) (sbin, bin string) {
	t.Helper()
	harness.SkipQuickRun(t, "RabbitMQ")
	for _, path := range harness.ToolPaths("rabbitmq-server") {
		script, err := filepath.EvalSymlinks(path)
		must(t, err)
		if found, _ := filepath.Glob(filepath.Join(script, "../../plugins/rabbit-"+version+".*")); found != nil {
			return filepath.Dir(script), filepath.Dir(path)
		}
	}
	harness.Missing(t, "rabbitmq-server "+version)
	return "", ""
}

// newRabbit configures a broker with some quorum queues, which survive its restarts.
func newRabbit(t testing.TB, version, plugins string, queues ...string) *rabbit {
	t.Helper()
	r := &rabbit{t: t, port: harness.FreePort(t), distPort: harness.FreePort(t), epmdPort: harness.FreePort(t)}
	r.sbin, r.bin = findRabbit(t, version)
	var err error
	r.dir, err = os.MkdirTemp("", "sluice-rabbit-")
	must(t, err)
	r.write("enabled_plugins", "["+plugins+"].\n")
	r.write("rabbitmq.conf", fmt.Sprintf("listeners.tcp.1 = 127.0.0.1:%d\nload_definitions = %s\nlog.console = true\nlog.console.level = warning\nlog.file = false\n",
		r.port, r.path("definitions.json")))
	type object = map[string]any
	list := []object{{"name": "billing", "vhost": "prod", "durable": true, "auto_delete": false, "arguments": object{}}}
	for _, q := range queues {
		list = append(list, object{"name": q, "vhost": "/", "durable": true, "auto_delete": false, "arguments": object{"x-queue-type": "quorum"}})
	}
	definitions, err := json.Marshal(object{
		"vhosts": []object{{"name": "/"}, {"name": "prod"}},
		"users":  []object{{"name": "guest", "password": "guest", "tags": "administrator"}},
		"permissions": []object{
			{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"},
			{"user": "guest", "vhost": "prod", "configure": ".*", "write": ".*", "read": ".*"},
		},
		"queues": list,
	})
	must(t, err)
	r.write("definitions.json", string(definitions))
	return r
}

// use hands the broker to a test, and starts it unless it is running.
func (r *rabbit) use(t testing.TB) {
	t.Helper()
	r.t = t
	if r.cmd == nil {
		r.start()
	}
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := os.ReadFile(r.path("log"))
			t.Logf("log of RabbitMQ:\n%s", log[max(0, len(log)-4096):])
		}
	})
}

// close stops the broker and its port mapper, and deletes its data.
func (r *rabbit) close() {
	r.stop()
	epmd := exec.Command("env", "epmd", "-kill") // env searches the broker's PATH
	epmd.Env = r.env()
	epmd.Run()
	os.RemoveAll(r.dir)
}

func (r *rabbit) path(name string) string { return filepath.Join(r.dir, name) }

func (r *rabbit) write(name, text string) { must(r.t, os.WriteFile(r.path(name), []byte(text), 0o600)) }

func (r *rabbit) env() []string {
	return append(os.Environ(),
		"PATH="+r.bin+":"+os.Getenv("PATH"), "ERL_CRASH_DUMP_SECONDS=0",
		// Erlang's schedulers spin while they wait for each other, which takes minutes on a busy machine.
		"ERL_FLAGS=+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none",
		"HOME="+r.dir, "RABBITMQ_CONF_ENV_FILE=/dev/null", fmt.Sprintf("RABBITMQ_NODENAME=sluice%d@localhost", r.port),
		"RABBITMQ_CONFIG_FILE="+r.path("rabbitmq"), "RABBITMQ_ENABLED_PLUGINS_FILE="+r.path("enabled_plugins"),
		"RABBITMQ_MNESIA_BASE="+r.path("db"), "RABBITMQ_LOG_BASE="+r.dir,
		"RABBITMQ_DIST_PORT="+strconv.Itoa(r.distPort), "ERL_EPMD_PORT="+strconv.Itoa(r.epmdPort), "ERL_EPMD_ADDRESS=127.0.0.1",
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}")
}

// start starts the broker and waits until clients can connect.
func (r *rabbit) start() {
	r.t.Helper()
	log, err := os.OpenFile(r.path("log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(r.t, err)
	defer log.Close()
	r.cmd = exec.Command(filepath.Join(r.sbin, "rabbitmq-server"))
	r.cmd.Env, r.cmd.Stdout, r.cmd.Stderr = r.env(), log, log
	harness.NewProcessGroup(r.t, r.cmd)
	must(r.t, r.cmd.Start())
	if !harness.Eventually(2*harness.Patience, func() bool {
		c, err := net.Dial("tcp", r.addr())
		if err == nil {
			c.Close()
		}
		return err == nil
	}) {
		text, _ := os.ReadFile(r.path("log"))
		r.t.Fatalf("RabbitMQ does not listen on %s:\n%s", r.addr(), text)
	}
}

// stop ends the broker in good order.
func (r *rabbit) stop() {
	if r.cmd == nil {
		return
	}
	harness.SignalGroup(r.cmd, syscall.SIGTERM)
	done := make(chan struct{})
	go func() { r.cmd.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(harness.Patience):
		harness.SignalGroup(r.cmd, syscall.SIGKILL)
		<-done
	}
	r.cmd = nil
}

// control runs rabbitmqctl.
func (r *rabbit) control(args ...string) string {
	r.t.Helper()
	cmd := exec.Command(filepath.Join(r.sbin, "rabbitmqctl"), append([]string{"-q"}, args...)...)
	cmd.Env = r.env()
	out, err := cmd.Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		r.t.Fatalf("rabbitmqctl %v: %v\n%s%s", args, err, out, exit.Stderr)
	}
	must(r.t, err)
	return strings.TrimSpace(string(out))
}

func (r *rabbit) addr() string { return fmt.Sprintf("127.0.0.1:%d", r.port) }

// connector is the connector of a router to this broker.
func (r *rabbit) connector(password string) string {
	return fmt.Sprintf("connector {\n name: rabbit\n role: route-container\n trace: yes\n host: 127.0.0.1\n port: %d\n saslMechanisms: PLAIN\n saslUsername: guest\n saslPassword: %s\n}\n", r.port, password)
}
