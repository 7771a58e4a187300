package sluice.scenarios;

import static sluice.runner.Kind.PLAIN;
import static sluice.runner.Kind.ROUTED;

import jakarta.jms.JMSContext;
import jakarta.jms.JMSException;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import sluice.runner.Feeder;
import sluice.runner.Inbox;
import sluice.runner.Kind;
import sluice.runner.Messages;
import sluice.runner.Run;
import sluice.runner.Scenario;
import sluice.runner.Wait;

/** Topics with ordinary subscribers, at a broker and without any configuration. */
final class Topics {
    private static final int COUNT = 20;

    private Topics() {}

    static List<Scenario> all() {
        var all = new ArrayList<Scenario>();
        for (Kind kind : List.of(ROUTED, PLAIN)) {
            all.add(Scenario.of("topic", run -> fanOut(run, Topics::publish), kind));
            all.add(Scenario.of("topicContext", run -> fanOut(run, Topics::publishAnonymously), kind));
            all.add(Scenario.of("topicTx", run -> fanOut(run, Topics::publishInTransaction), kind));
            all.add(Scenario.of("topicWithoutSubscriber", Topics::publish, kind));
            all.add(Scenario.of("topicIdleSubscriber", run -> idleSubscriber(run, false), kind));
            all.add(Scenario.of("topicIdleSharedSubscriber", run -> idleSubscriber(run, true), kind));
            all.add(Scenario.of("topicListenerThrows", Topics::listenerThrows, kind));
            all.add(Scenario.of("noLocal", Topics::noLocal, kind));
        }
        return all;
    }

    private static void fanOut(Run run, Scenario.Body publisher) throws Exception {
        Inbox first = run.inbox("first").listen(run.session().createConsumer(run.topic(0)));
        Inbox second = run.inbox("second").listen(run.session().createConsumer(run.topic(0)));
        publisher.run(run);
        first.await(COUNT);
        second.await(COUNT);
    }

    private static void publish(Run run) throws Exception {
        Messages.send(run.session(), run.topic(0), COUNT);
    }

    private static void publishAnonymously(Run run) {
        try (JMSContext context = run.factory(run.url()).createContext()) {
            for (int id = 0; id < COUNT; id++) {
                context.createProducer().setProperty(Messages.ID, id).send(run.topic(0), "text");
            }
        }
    }

    private static void publishInTransaction(Run run) throws Exception {
        Session session = run.session(Session.SESSION_TRANSACTED);
        Messages.send(session, run.topic(0), 3);
        session.rollback();
        Messages.send(session, run.topic(0), COUNT);
        session.commit();
    }

    /** Whether a persistent send completes while the subscriber is not calling receive. Where it is known not to, the wait is short. */
    private static void idleSubscriber(Run run, boolean shared) throws Exception {
        Session session = run.session();
        MessageConsumer idle = shared ? session.createSharedConsumer(run.topic(0), run.name()) : session.createConsumer(run.topic(0));
        Feeder feeder = Feeder.start(run, run.topic(0), 1, run.url());
        boolean completes = !shared || run.isDirect() || run.kind(0) == ROUTED;
        run.observe("sent before receive", feeder.finishesWithin(completes ? Wait.TIMEOUT_MILLIS : 500));
        run.inbox("received").receive(idle, 1);
        feeder.await();
    }

    /** A listener throws at its first attempt for every second message, and still processes every message once. */
    private static void listenerThrows(Run run) throws Exception {
        var failed = new HashSet<Integer>();
        var subscribed = new CountDownLatch(1);
        var processed = new Inbox();
        run.session().createConsumer(run.topic(0)).setMessageListener(message -> {
            try {
                int id = Messages.id(message);
                if (id < 0) {
                    subscribed.countDown();
                } else if (id % 2 == 1 && failed.add(id)) {
                    throw new IllegalStateException("first attempt");
                } else {
                    processed.onMessage(message);
                }
            } catch (JMSException e) {
                throw new IllegalStateException(e);
            }
        });
        Session publisher = run.farSession();
        MessageProducer probes = publisher.createProducer(run.topic(0));
        for (int waited = 0; waited < Wait.TIMEOUT_MILLIS && !subscribed.await(50, TimeUnit.MILLISECONDS); waited += 50) {
            probes.send(Messages.create(publisher, -1)); // until the publisher's router knows of the subscriber
        }
        Messages.send(publisher, run.topic(0), COUNT);
        processed.await(COUNT);
        run.observe("processed", processed.ids());
    }

    /** The subscriber's own message has the ID -1. */
    private static void noLocal(Run run) throws Exception {
        var connection = run.connect();
        Inbox inbox = run.inbox("received");
        if (!run.attempt("subscribe", () -> inbox.listen(connection.createSession().createConsumer(run.topic(0), null, true)))) {
            return;
        }
        Session own = connection.createSession();
        own.createProducer(run.topic(0)).send(Messages.create(own, -1));
        Messages.send(run.session(), run.topic(0), 3);
        inbox.await(3);
    }
}
