package sluice.scenarios;

import static sluice.runner.Kind.ROUTED;

import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import java.util.List;
import sluice.runner.Inbox;
import sluice.runner.Messages;
import sluice.runner.Run;
import sluice.runner.Scenario;

/** Subscriptions to a broker's topics. Client IDs and subscription names derive from the scenario's name, since scenarios share the broker. */
final class Subscriptions {
    private Subscriptions() {}

    static List<Scenario> all() {
        return List.of(
            Scenario.of("durable", Subscriptions::durable, ROUTED),
            Scenario.of("unsubscribe", Subscriptions::unsubscribe, ROUTED),
            Scenario.of("unsubscribeUnknown", Subscriptions::unsubscribeUnknown, ROUTED),
            Scenario.of("reopen", Subscriptions::reopen, ROUTED),
            Scenario.of("sameClientId", Subscriptions::sameClientId, ROUTED),
            Scenario.of("sharedDurable", run -> sharedGlobally(run, true), ROUTED),
            Scenario.of("sharedVolatile", run -> sharedGlobally(run, false), ROUTED),
            Scenario.of("sharedDurableId", run -> sharedPerClient(run, true), ROUTED),
            Scenario.of("sharedVolatileId", run -> sharedPerClient(run, false), ROUTED));
    }

    private static Connection connect(Run run, String client) throws JMSException {
        return run.connect(run.url() + "?jms.clientID=" + run.name() + "-" + client);
    }

    private static void publish(Run run, int count) throws JMSException {
        Messages.send(run.farSession(), run.topic(0), count);
    }

    private static void durable(Run run) throws Exception {
        try (Connection connection = connect(run, "a")) {
            connection.createSession().createDurableConsumer(run.topic(0), "sub");
        }
        publish(run, 10);
        run.inbox("received").receive(connect(run, "a").createSession().createDurableConsumer(run.topic(0), "sub"), 7);
    }

    /** The first unsubscribe follows a consumer on the same connection; the second knows nothing but the name. */
    private static void unsubscribe(Run run) throws Exception {
        try (Connection connection = connect(run, "a")) {
            Session session = connection.createSession();
            session.createDurableConsumer(run.topic(0), "first").close();
            session.createDurableConsumer(run.topic(0), "second").close();
            publish(run, 10);
            session.unsubscribe("first");
        }
        connect(run, "a").createSession().unsubscribe("second");
    }

    private static void unsubscribeUnknown(Run run) throws Exception {
        Session session = connect(run, "a").createSession();
        run.attempt("unsubscribe", () -> session.unsubscribe("unknown"));
    }

    private static void reopen(Run run) throws Exception {
        Session session = connect(run, "a").createSession();
        for (int i = 0; i < (Run.FULL ? 200 : 40); i++) {
            session.createDurableConsumer(run.topic(0), "sub").close();
        }
        session.unsubscribe("sub");
    }

    /** A second connection with the same client ID must not take over the subscription. */
    private static void sameClientId(Run run) throws Exception {
        Session session = connect(run, "a").createSession();
        MessageConsumer first = session.createDurableConsumer(run.topic(0), "sub");
        run.attempt("second client", () -> connect(run, "a").createSession().createDurableConsumer(run.topic(0), "sub"));
        publish(run, 10);
        run.inbox("first client").receive(first, 10);
    }

    private static void share(Run run, Connection connection, boolean durable, Inbox inbox) throws JMSException {
        Session session = connection.createSession();
        inbox.listen(durable ? session.createSharedDurableConsumer(run.topic(0), run.name()) : session.createSharedConsumer(run.topic(0), run.name()));
    }

    /** Without client IDs, two applications share the messages. */
    private static void sharedGlobally(Run run, boolean durable) throws Exception {
        Inbox inbox = run.inbox("both applications");
        share(run, run.connect(), durable, inbox);
        share(run, run.connect(run.farUrl()), durable, inbox);
        publish(run, 20);
        inbox.await(20);
    }

    /** With client IDs, each application gets every message, which its two consumers share. */
    private static void sharedPerClient(Run run, boolean durable) throws Exception {
        List<Inbox> inboxes = List.of(run.inbox("application 0"), run.inbox("application 1"));
        for (int i = 0; i < inboxes.size(); i++) {
            Connection connection = connect(run, String.valueOf(i));
            share(run, connection, durable, inboxes.get(i));
            share(run, connection, durable, inboxes.get(i));
        }
        publish(run, 20);
        for (Inbox inbox : inboxes) {
            inbox.await(20);
        }
    }
}
