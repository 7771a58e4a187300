package sluice.scenarios;

import static jakarta.jms.Session.CLIENT_ACKNOWLEDGE;
import static sluice.runner.Kind.PLAIN;
import static sluice.runner.Kind.ROUTED;
import static sluice.runner.Kind.WAYPOINT;

import jakarta.jms.ConnectionFactory;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.springframework.jms.core.JmsTemplate;
import sluice.runner.Feeder;
import sluice.runner.Inbox;
import sluice.runner.Kind;
import sluice.runner.Messages;
import sluice.runner.Run;
import sluice.runner.Scenario;
import sluice.runner.Wait;

/** The ways to receive and acknowledge. */
final class Consumers {
    private Consumers() {}

    static List<Scenario> all() {
        var all = new ArrayList<Scenario>();
        for (Kind kind : List.of(ROUTED, WAYPOINT, PLAIN)) {
            all.add(Scenario.of("poll", run -> poll(run, run.factory(run.url()), false), kind));
            all.add(Scenario.of("pollPooled", run -> poll(run, Factories.pooled(run), false), kind));
            all.add(Scenario.of("pollTx", run -> poll(run, Factories.cached(run, run.url()), true), kind));
            all.add(Scenario.of("batchAcknowledge", Consumers::batchAcknowledge, kind));
            all.add(Scenario.of("recover", Consumers::recover, kind));
        }
        for (Kind kind : List.of(ROUTED, WAYPOINT)) {
            all.add(Scenario.of("zeroPrefetch", Consumers::zeroPrefetch, kind));
            all.add(Scenario.of("closeUnacknowledged", Consumers::closeUnacknowledged, kind));
        }
        for (Kind kind : List.of(ROUTED, PLAIN)) {
            all.add(Scenario.of("requestReply", Consumers::requestReply, kind));
        }
        all.add(Scenario.of("pollTemporary", Consumers::pollTemporary, PLAIN));
        return all;
    }

    /** The service sends its persistent reply before it acknowledges the request, for which the requester's send waits. */
    private static void requestReply(Run run) throws Exception {
        Session service = run.farSession();
        service.createConsumer(run.queue(0)).setMessageListener(request -> run.attempt("reply",
                () -> service.createProducer(request.getJMSReplyTo()).send(Messages.create(service, Messages.id(request)))));
        var template = new JmsTemplate(run.factory(run.url()));
        template.setReceiveTimeout(Wait.TIMEOUT_MILLIS);
        Inbox inbox = run.inbox("replies");
        for (int i = 0; i < 3; i++) {
            int id = i;
            inbox.onMessage(Objects.requireNonNull(template.sendAndReceive(run.queue(0), s -> Messages.create(s, id)), "no reply"));
        }
        service.close(); // which waits for the listener
    }

    /** Messages that were accepted when they were prefetched stay for the next consumer. */
    private static void pollTemporary(Run run) throws Exception {
        Session session = run.session();
        Queue queue = session.createTemporaryQueue();
        MessageConsumer consumer = session.createConsumer(queue);
        Messages.send(run.farSession(), queue, 5);
        Inbox inbox = run.inbox("received");
        for (int i = 0; i < 5; i++) {
            inbox.onMessage(Messages.next(consumer));
            consumer.close();
            consumer = session.createConsumer(queue);
        }
    }

    /** JmsTemplate.receive opens a consumer for each call, which prefetches 1,000 messages and hands out one. The broker allows ten attempts. */
    private static void poll(Run run, ConnectionFactory factory, boolean transacted) throws Exception {
        int count = Run.FULL ? 100 : 15;
        Feeder feeder = Feeder.start(run, run.queue(0), count);
        if (run.kind(0) != PLAIN) {
            feeder.await();
        }
        var template = new JmsTemplate(factory);
        template.setSessionTransacted(transacted);
        template.setReceiveTimeout(Wait.TIMEOUT_MILLIS);
        Inbox inbox = run.inbox("received");
        for (int i = 0; i < count; i++) {
            inbox.onMessage(Objects.requireNonNull(template.receive(run.queue(0)), "no message"));
        }
        feeder.await();
    }

    /** A batch is larger than the default link capacity. */
    private static void batchAcknowledge(Run run) throws Exception {
        int batches = Run.FULL ? 4 : 1;
        MessageConsumer consumer = run.session(CLIENT_ACKNOWLEDGE).createConsumer(run.queue(0));
        Feeder feeder = Feeder.start(run, run.queue(0), batches * 500);
        Inbox inbox = run.inbox("received");
        for (int i = 0; i < batches; i++) {
            inbox.receive(consumer, 500).acknowledge();
        }
        feeder.await();
    }

    private static void recover(Run run) throws Exception {
        Session session = run.session(CLIENT_ACKNOWLEDGE);
        MessageConsumer consumer = session.createConsumer(run.queue(0));
        Feeder feeder = Feeder.start(run, run.queue(0), 5);
        Inbox inbox = run.inbox("received");
        inbox.receive(consumer, 3);
        session.recover();
        inbox.receive(consumer, 5).acknowledge();
        feeder.await();
    }

    /** Without prefetch, receiveNoWait drains one credit. Artemis itself sometimes answers without a message although it has one. */
    private static void zeroPrefetch(Run run) throws Exception {
        int count = Run.FULL ? 200 : 20;
        Messages.fill(run, count);
        MessageConsumer consumer = run.connect(run.url() + "?jms.prefetchPolicy.all=0").createSession().createConsumer(run.queue(0));
        Inbox inbox = run.inbox("received");
        inbox.receive(consumer, 1);
        for (int i = 1; i < count; i++) {
            Wait.until("a message", () -> {
                Message message = consumer.receiveNoWait();
                run.broker().finishDrain(run.address(0));
                if (message != null) {
                    inbox.onMessage(message);
                }
                return message != null;
            });
        }
        run.observe("poll of the empty queue", consumer.receiveNoWait());
    }

    /** Only the messages that the application saw count as delivered. */
    private static void closeUnacknowledged(Run run) throws Exception {
        Messages.fill(run, 20);
        try (var connection = run.connect()) {
            run.inbox("first").receive(connection.createSession(CLIENT_ACKNOWLEDGE).createConsumer(run.queue(0)), 5);
        }
        run.inbox("second").receive(run.session().createConsumer(run.queue(0)), 20);
    }
}
