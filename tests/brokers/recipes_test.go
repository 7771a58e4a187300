package brokers

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
	"sluice/tests/harness/terminal"
)

// recipe returns the first configuration under a heading of the guide, in the .conf syntax.
func recipe(t *testing.T, heading string) string {
	page, err := os.ReadFile(filepath.Join(harness.Root(), "deploy/guide/brokers.md"))
	must(t, err)
	_, text, _ := strings.Cut(string(page), "## "+heading+"\n")
	_, text, _ = strings.Cut(text, "```yaml\n")
	text, _, found := strings.Cut(text, "```")
	if !found {
		t.Fatalf("the guide has no configuration under %q", heading)
	}
	return terminal.Conf(t, text)
}

func TestRecipe_RequestAndReply(t *testing.T) {
	r := sharedRabbit(t)
	requests, replies := unique("requests"), unique("replies")
	here, elsewhere := r.quietConnector(), ""
	for _, name := range []string{requests, replies} {
		r.declare(t, "/queues/"+name, quorum)
		text := strings.ReplaceAll(recipe(t, "Waypoints"), "orders", name)
		address, _, _ := strings.Cut(text, "autoLink")
		here, elsewhere = here+text, elsewhere+address
	}
	m := distances()[1].start(t, here, elsewhere)
	requester, service := dial(t, m.Addr("E")), dial(t, m.Addr("A"))
	request := durable("question")
	request.Properties = &goamqp.MessageProperties{ReplyTo: &replies}
	must(t, requester.sender(requests).Send(ctx(t), request, nil))
	request = service.next(service.receiver(requests, 1))
	must(t, service.sender(*request.Properties.ReplyTo).Send(ctx(t), durable("answer"), nil))
	if got := requester.next(requester.receiver(replies, 1)).GetData(); string(got) != "answer" {
		t.Errorf("got %q", got)
	}
}

// Messages go through an exchange into a stream, which is read from the offset that the filter names.
func TestRecipe_ExchangeAndStream(t *testing.T) {
	r := sharedRabbit(t)
	stream := unique("history")
	r.declare(t, "/queues/"+stream, map[string]any{"x-queue-type": "stream"})
	r.manage(t, "POST", "/bindings", map[string]any{"source": "amq.topic", "destination_queue": stream, "binding_key": "events", "arguments": map[string]any{}})
	m := distances()[1].start(t, r.quietConnector()+strings.ReplaceAll(recipe(t, "RabbitMQ 4 recipes"), "history", stream), "")
	c := dial(t, m.Addr("E"))
	c.fill(c.sender("events"), 10, 10)
	read := func(address string, want int) {
		msg := c.fetch(c.receiver(address, -1))
		if got := string(msg.GetData()); got != fmt.Sprint(want) {
			t.Errorf("got message %s, want %d", got, want)
		}
		c.close()
		c = dial(t, m.Addr("E"))
	}
	read(stream, 0)
	m.Router("B").Config(strings.NewReplacer(`"first"`, "7", "address: "+stream, "address: later").Replace(m.Config("B")))
	m.Router("B").Signal(syscall.SIGHUP)
	read("later", 7)
}

func TestRecipe_RabbitMQBehindARouter(t *testing.T) {
	s := terminal.New(t)
	s.InstallProton()
	r := newRabbit(t, "4.2", "") // the recipe stops it
	t.Cleanup(r.close)
	r.use(t)
	settings := r.env()[len(os.Environ()):]
	s.Install("rabbitmqctl", slices.Concat([]string{"env"}, settings, []string{filepath.Join(r.sbin, "rabbitmqctl")})...)
	s.Repeated = regexp.MustCompile(`list_queues`)
	s.Recipe("rabbitmq", "5672", strconv.Itoa(r.port))
}
