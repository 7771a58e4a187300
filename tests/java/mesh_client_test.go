package java

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/tests/harness"
)

const meshClient = `import jakarta.jms.*;
import org.apache.qpid.jms.JmsConnectionFactory;

public class MeshClient {
  public static void main(String[] args) throws Exception {
%s
    connection.start();
    var session = connection.createSession();
    var queue = session.createQueue("orders");
    var consumer = session.createConsumer(queue);
    var producer = session.createProducer(queue);
    producer.setDeliveryMode(DeliveryMode.NON_PERSISTENT);
    producer.send(session.createTextMessage("hello"));
    System.out.println("received " + consumer.receive().getBody(String.class));
    connection.close();
  }
}
`

// Qpid JMS uses the files of "sluice mesh" as they are, with the guide's code.
func TestMeshClient(t *testing.T) {
	java := harness.Tool(t, "java")
	if jars, _ := filepath.Glob(libraries); len(jars) == 0 {
		harness.Missing(t, "the libraries of tests/java")
	}
	site := harness.StartClientSite(t)
	run := func(dir, code, log string) {
		t.Helper()
		source := filepath.Join(t.TempDir(), "MeshClient.java")
		must(t, os.WriteFile(source, fmt.Appendf(nil, meshClient, code), 0o600))
		before := strings.Count(site.Log(), log)
		ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
		defer cancel()
		cmd := exec.CommandContext(ctx, java, slices.Concat(cheap, []string{"-cp", libraries, source})...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "received hello") {
			t.Fatalf("%v\n%s", err, out)
		}
		site.WaitLog(log, before+1)
	}
	run(site.Home, site.Example("java", "localhost"), "sasl=EXTERNAL tls=true user=billing")
	withoutKey := regexp.MustCompile(`&transport.keyStore\w+=[^&"]*`).ReplaceAllString(site.Example("java", "127.0.0.1"), "")
	run(site.Password, strings.Replace(withoutKey, "createConnection()", `createConnection("alice", "secret")`, 1), "tls=true user=alice")
}
