package sluice.scenarios;

import static jakarta.jms.DeliveryMode.NON_PERSISTENT;
import static jakarta.jms.Session.CLIENT_ACKNOWLEDGE;
import static jakarta.jms.Session.SESSION_TRANSACTED;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static sluice.runner.Kind.ROUTED;
import static sluice.runner.Kind.WAYPOINT;

import jakarta.jms.Connection;
import jakarta.jms.JMSContext;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import sluice.runner.Inbox;
import sluice.runner.Kind;
import sluice.runner.Messages;
import sluice.runner.Run;
import sluice.runner.Scenario;
import sluice.runner.Wait;

/** Crashes of clients, and restarts of routers and brokers. */
final class Outages {
    private Outages() {}

    static List<Scenario> all() {
        var all = new ArrayList<Scenario>();
        for (Kind kind : List.of(ROUTED, WAYPOINT)) {
            all.add(Scenario.of("crash", run -> crash(run, CLIENT_ACKNOWLEDGE), kind));
            all.add(Scenario.of("txCrash", run -> crash(run, SESSION_TRANSACTED), kind));
        }
        all.add(Scenario.disruptive("restartBroker", run -> failover(run, () -> restartBroker(run)), ROUTED, WAYPOINT));
        all.add(Scenario.disruptive("contextDuringOutage", Outages::sendDuringOutage, ROUTED, WAYPOINT));
        for (int i = 0; i < 3; i++) {
            int hops = i;
            all.add(Scenario.disruptive("restartRouter" + hops, run -> failover(run, () -> run.restartRouter(hops)), ROUTED, WAYPOINT));
        }
        return all;
    }

    private static void restartBroker(Run run) throws Exception {
        run.broker().stop();
        run.broker().start();
    }

    private static String failoverUrl(Run run) {
        return "failover:(" + run.url() + ")?failover.maxReconnectDelay=200";
    }

    /** Anonymous producers send while the broker is down: one that has used it before, and a new one whose messages are not persistent. */
    private static void sendDuringOutage(Run run) throws Exception {
        var persistent = new ArrayList<FutureTask<?>>();
        var nonPersistent = new ArrayList<FutureTask<?>>();
        for (int i = 0; i < 2; i++) {
            var queue = run.queue(i);
            JMSContext context = run.closeLater(run.factory(failoverUrl(run)).createContext());
            context.createProducer().setProperty(Messages.ID, 0).send(queue, "before");
            persistent.add(new FutureTask<>(() -> context.createProducer().setProperty(Messages.ID, 1).send(queue, "during")));
            nonPersistent.add(new FutureTask<>(() -> {
                try (JMSContext brief = run.factory(failoverUrl(run)).createContext()) {
                    return brief.createProducer().setDeliveryMode(NON_PERSISTENT).setProperty(Messages.ID, 2).send(queue, "during");
                }
            }));
        }
        run.broker().stop();
        persistent.forEach(send -> new Thread(send).start());
        nonPersistent.forEach(send -> new Thread(send).start());
        Thread.sleep(500);
        run.observe("the sends wait", persistent.stream().noneMatch(FutureTask::isDone));
        run.broker().start();
        for (int i = 0; i < 2; i++) {
            FutureTask<?> first = persistent.get(i);
            FutureTask<?> second = nonPersistent.get(i);
            run.attempt("persistent send, " + run.kind(i), () -> first.get(Wait.TIMEOUT_MILLIS, MILLISECONDS));
            run.attempt("non-persistent send, " + run.kind(i), () -> second.get(Wait.TIMEOUT_MILLIS, MILLISECONDS));
            run.inbox("received, " + run.kind(i)).receive(run.connect(run.brokerUrl()).createSession().createConsumer(run.queue(i)), 3);
        }
    }

    /** A worker dies with twenty messages unacknowledged. The next worker must get all. */
    private static void crash(Run run, int mode) throws Exception {
        Messages.fill(run, 20);
        Connection doomed = new JmsConnectionFactory(run.crashableUrl()).createConnection();
        doomed.start();
        MessageConsumer consumer = doomed.createSession(mode).createConsumer(run.queue(0));
        run.inbox("first worker").receive(consumer, 20);
        doomed.createSession(); // A round trip, so that the acknowledgements have left.
        run.crash();
        // Whether Artemis counts an unacknowledged delivery to a lost connection is a race, also without a router.
        var second = new Inbox();
        second.receive(run.session().createConsumer(run.queue(0)), 20);
        run.observe("second worker", second.ids());
        run.observe("counted at most once", second.highestDeliveryCount() <= 2);
    }

    /** Listeners and a cached producer under a failover URL go on after an outage, and a transaction that it interrupted does not commit. */
    private static void failover(Run run, Run.Action outage) throws Exception {
        String url = failoverUrl(run);
        var template = new JmsTemplate(Factories.cached(run, url));
        var inboxes = new ArrayList<Inbox>();
        var transactions = new ArrayList<Session>();
        for (int i = 0; i < 2; i++) {
            Inbox inbox = run.inbox("listener, " + run.kind(i)).listen(run.connect(url).createSession().createConsumer(run.queue(i)));
            inboxes.add(inbox);
            template.send(run.queue(i), session -> Messages.create(session, 0));
            inbox.await(1);
            String address = run.address(i);
            Wait.until("the acknowledgement", () -> run.broker().depth(address) == 0);
            Session session = run.connect(url).createSession(SESSION_TRANSACTED);
            MessageProducer producer = session.createProducer(run.queue(i));
            producer.send(Messages.create(session, -1));
            transactions.add(session);
        }
        outage.run();
        for (int i = 0; i < 2; i++) {
            run.attempt("interrupted commit, " + run.kind(i), transactions.get(i)::commit);
            template.send(run.queue(i), session -> Messages.create(session, 1));
            inboxes.get(i).await(1);
        }
    }
}
