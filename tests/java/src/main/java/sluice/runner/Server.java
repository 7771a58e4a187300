package sluice.runner;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import sluice.broker.Artemis;
import sluice.scenarios.Catalog;

/**
 * Hosts brokers and runs scenarios for the Go tests, so that one JVM serves them all. It prints its port and then takes one request per connection:
 *
 * <pre>
 * list                                 a line per scenario: its name, whether it is disruptive, and its addresses
 * start PORT DIRECTORY [ROUTER QUEUE]  starts a broker, which may connect to a router as the peer for a queue
 * stop PORT                            stops it
 * run SCENARIO NEAR FAR [BROKER_PORT]  runs a scenario against the listeners NEAR and FAR; see Run
 * send URL QUEUE PRODUCERS BATCH       measures messages per second; see Throughput
 * </pre>
 *
 * The last line of an answer is "done" or "failed REASON".
 */
public final class Server {
    private final Map<String, Scenario> scenarios = Catalog.byName();
    private final Map<String, Artemis> brokers = new ConcurrentHashMap<>();

    private Server() {}

    public static void main(String[] args) throws IOException {
        var server = new Server();
        try (var listener = new ServerSocket(0, 128, InetAddress.getLoopbackAddress())) {
            System.out.println(listener.getLocalPort());
            while (true) {
                Socket socket = listener.accept();
                new Thread(() -> server.serve(socket)).start();
            }
        }
    }

    private void serve(Socket socket) {
        try (socket) {
            var driver = new Driver(socket);
            try {
                handle(driver, driver.read());
                driver.write("done");
            } catch (Exception e) {
                driver.write("failed", e.toString());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void handle(Driver driver, String[] request) throws Exception {
        switch (request[0]) {
            case "list" -> scenarios.values().forEach(s -> driver.write(s.name(), String.valueOf(s.disruptive()), String.join(" ", s.addresses())));
            case "start" -> {
                var broker = new Artemis(Integer.parseInt(request[1]), Path.of(request[2]));
                if (request.length > 3) {
                    broker.peer(request[3], request[4]);
                }
                broker.start();
                brokers.put(request[1], broker);
            }
            case "stop" -> brokers.remove(request[1]).stop();
            case "run" -> {
                Artemis broker = request.length > 4 ? brokers.get(request[4]) : null;
                Execution.execute(new Run(scenarios.get(request[1]), driver, request[2], request[3], broker));
            }
            case "send" -> driver.write(String.valueOf(
                Throughput.measure(request[1], request[2], Integer.parseInt(request[3]), Integer.parseInt(request[4]))));
            default -> throw new IllegalArgumentException("unknown request " + request[0]);
        }
    }
}
