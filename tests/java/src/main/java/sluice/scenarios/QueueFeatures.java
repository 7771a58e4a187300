package sluice.scenarios;

import static sluice.runner.Kind.ROUTED;
import static sluice.runner.Kind.WAYPOINT;

import jakarta.jms.BytesMessage;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.QueueBrowser;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.Enumeration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import sluice.runner.Inbox;
import sluice.runner.Kind;
import sluice.runner.Messages;
import sluice.runner.Run;
import sluice.runner.Scenario;

/** Features of a broker's queues. */
final class QueueFeatures {
    private QueueFeatures() {}

    static List<Scenario> all() {
        var all = new ArrayList<Scenario>();
        for (Kind kind : List.of(ROUTED, WAYPOINT)) {
            all.add(Scenario.of("browse", QueueFeatures::browse, kind));
            all.add(Scenario.of("selector", QueueFeatures::selector, kind));
            all.add(Scenario.of("groups", QueueFeatures::groups, kind));
            all.add(Scenario.of("delay", QueueFeatures::delay, kind));
            all.add(Scenario.of("large", QueueFeatures::large, kind));
        }
        return all;
    }

    private static void browse(Run run) throws Exception {
        Messages.fill(run, Run.FULL ? 1500 : 30);
        Inbox inbox = run.inbox("browsed");
        run.attempt("browse", () -> {
            try (QueueBrowser browser = run.session().createBrowser(run.queue(0))) {
                for (Enumeration<?> messages = browser.getEnumeration(); messages.hasMoreElements(); ) {
                    inbox.onMessage((Message) messages.nextElement());
                }
            }
        });
    }

    private static void selector(Run run) throws Exception {
        Messages.fill(run, 10);
        Inbox inbox = run.inbox("received");
        Session session = run.session();
        run.attempt("select", () -> inbox.receive(session.createConsumer(run.queue(0), Messages.ID + " >= 7"), 3));
    }

    private static void groups(Run run) throws Exception {
        Map<String, Set<Integer>> workersByGroup = new ConcurrentHashMap<>();
        Inbox inbox = run.inbox("received");
        for (int i = 0; i < 3; i++) {
            int worker = i;
            run.session().createConsumer(run.queue(0)).setMessageListener(message -> {
                workersByGroup.computeIfAbsent(group(message), group -> ConcurrentHashMap.newKeySet()).add(worker);
                inbox.onMessage(message);
            });
        }
        Session session = run.session();
        MessageProducer producer = session.createProducer(run.queue(0));
        for (int id = 0; id < 40; id++) {
            Message message = Messages.create(session, id);
            message.setStringProperty("JMSXGroupID", "group" + id % 5);
            producer.send(message);
        }
        inbox.await(40);
        run.observe("a group was split", workersByGroup.values().stream().anyMatch(workers -> workers.size() > 1));
    }

    private static String group(Message message) {
        try {
            return message.getStringProperty("JMSXGroupID");
        } catch (JMSException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void delay(Run run) throws Exception {
        Session session = run.session();
        MessageConsumer consumer = session.createConsumer(run.queue(0));
        MessageProducer producer = session.createProducer(run.queue(0));
        producer.setDeliveryDelay(300);
        run.attempt("send", () -> {
            producer.send(Messages.create(session, 0));
            long due = Messages.next(consumer).getJMSDeliveryTime();
            run.observe("early", System.currentTimeMillis() < due);
        });
    }

    /** Artemis keeps messages above 100 kB in files. */
    private static void large(Run run) throws Exception {
        int[] sizes = {90_000, 150_000, 10, Run.FULL ? 20_000_000 : 2_000_000, 10};
        Session session = run.session();
        MessageProducer producer = session.createProducer(run.queue(0));
        for (int size : sizes) {
            producer.send(Messages.create(session, 0, size));
        }
        MessageConsumer consumer = session.createConsumer(run.queue(0));
        var received = new ArrayList<Long>();
        while (received.size() < sizes.length) {
            received.add(((BytesMessage) Messages.next(consumer)).getBodyLength());
        }
        run.observe("sizes", received);
    }
}
