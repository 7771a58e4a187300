package java

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/terminal"
)

// section returns the text under a heading of the guide's page.
func section(t testing.TB, heading string) string {
	t.Helper()
	return pageSection(t, "java.md", heading)
}

func pageSection(t testing.TB, name, heading string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(harness.Root(), "deploy/guide", name))
	must(t, err)
	_, text, found := strings.Cut(string(page), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", name, heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// recipe returns the first code block of a language under a heading.
func recipe(t testing.TB, heading, language string) string {
	t.Helper()
	_, text, _ := strings.Cut(section(t, heading), "```"+language+"\n")
	text, _, found := strings.Cut(text, "```")
	if !found {
		t.Fatalf("java.md has no %s block under %q", language, heading)
	}
	return text
}

// linkRoutes adapts the guide's connector and link routes to a broker's port.
func linkRoutes(t testing.TB, port, connectorAttribute string) string {
	routes := terminal.Conf(t, recipe(t, "Connecting to Artemis", "yaml"))
	return strings.NewReplacer("broker.example.com", "127.0.0.1", "5672", port+"\n"+connectorAttribute).Replace(routes)
}

var coordinatorRoute = regexp.MustCompile(`(?s)linkRoute \{\s*prefix: \$coordinator.*?\}\n`)

// secondBroker returns the entities for another broker, which coordinates no transactions.
func secondBroker(t testing.TB, port, connectorAttribute string) string {
	routes := coordinatorRoute.ReplaceAllString(linkRoutes(t, port, connectorAttribute), "")
	return strings.NewReplacer("artemis", "second", routedPrefix, elsewherePrefix).Replace(routes)
}

func splitWaypoint(t testing.TB) (address, autoLinks string) {
	text := terminal.Conf(t, recipe(t, "A waypoint", "yaml"))
	i := strings.Index(text, "autoLink")
	return text[:i], text[i:]
}

// waypoints repeats the guide's auto-links for each address.
func waypoints(t testing.TB, addresses []string) string {
	config, autoLinks := splitWaypoint(t)
	for _, address := range addresses {
		config += strings.ReplaceAll(autoLinks, waypointPrefix, address)
	}
	return config
}

var brokerOnly = regexp.MustCompile(`(?s)(connector|autoLink) \{.*?\}\n| *connection: \w+\n`)

// onOtherRouters reduces a configuration to what the guide says to repeat.
func onOtherRouters(config string) string { return brokerOnly.ReplaceAllString(config, "") }

// The Java in the guide is that of the application which the tests run.
func TestSpringRecipe(t *testing.T) {
	var source []byte
	for _, name := range []string{"Application", "Forwarder"} {
		text, err := os.ReadFile("src/main/java/sluice/spring/" + name + ".java")
		must(t, err)
		source = append(source, text...)
	}
	for line := range strings.Lines(recipe(t, "Spring Boot", "java")) {
		if !strings.Contains(string(source), strings.TrimSpace(line)) {
			t.Errorf("the tested application lacks this line of java.md: %s", line)
		}
	}
}

// The recipe's pom.xml resolves offline, from what "make test-deps" has fetched for it.
func TestRecipe_SpringWithArtemis(t *testing.T) {
	broker := startBrokerProcess(t, cheap...)
	s := terminal.New(t)
	s.Install("mvn", harness.Tool(t, "mvn"), "--offline", "--batch-mode", "-Dmaven.repo.local="+filepath.Join(toolsDir, "repository"))
	s.Install("java", append([]string{harness.Tool(t, "java")}, cheap...)...)
	s.Recipe("spring-artemis", "61616", broker.port)
	for _, queue := range []string{"shop.orders", "shop.invoices"} {
		if !harness.Eventually(harness.Patience, func() bool { return broker.depth(queue) == 0 }) {
			t.Errorf("%s still has %v", queue, broker.take(queue))
		}
	}
}
