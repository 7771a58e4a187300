package sluice.scenarios;

import static jakarta.jms.DeliveryMode.NON_PERSISTENT;
import static jakarta.jms.DeliveryMode.PERSISTENT;
import static jakarta.jms.Session.AUTO_ACKNOWLEDGE;
import static jakarta.jms.Session.SESSION_TRANSACTED;
import static sluice.runner.Kind.PLAIN;
import static sluice.runner.Kind.ROUTED;
import static sluice.runner.Kind.WAYPOINT;

import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSContext;
import jakarta.jms.Message;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.List;
import org.springframework.jms.core.JmsTemplate;
import sluice.runner.Inbox;
import sluice.runner.Kind;
import sluice.runner.Messages;
import sluice.runner.Run;
import sluice.runner.Scenario;

/** The ways to send. JMSContext and pooled-jms use anonymous links. */
final class Producers {
    private static final int COUNT = 10;

    private Producers() {}

    static List<Scenario> all() {
        var all = new ArrayList<Scenario>();
        for (Kind kind : List.of(ROUTED, WAYPOINT, PLAIN)) {
            all.add(received("named", Producers::named, kind));
            all.add(received("context", run -> context(run, AUTO_ACKNOWLEDGE), kind));
            all.add(received("contextTx", run -> context(run, SESSION_TRANSACTED), kind));
            all.add(received("pooled", run -> template(run, Factories.pooled(run), false), kind));
            all.add(received("pooledTx", run -> template(run, Factories.pooled(run), true), kind));
            all.add(received("cached", run -> template(run, Factories.cached(run, run.url()), false), kind));
        }
        all.add(Scenario.of("withoutConsumer", Producers::withoutConsumer, PLAIN));
        all.add(Scenario.of("closeAtOnce", Producers::closeAtOnce, PLAIN));
        return all;
    }

    /** Producers send 27 MB of non-persistent messages within their credit, and close before the consumer takes any. */
    private static void closeAtOnce(Run run) throws Exception {
        int producers = 30;
        int each = 60;
        var consumer = run.connect(run.farUrl() + "?jms.prefetchPolicy.all=0").createSession().createConsumer(run.queue(0));
        var bursts = new ArrayList<Run.Action>();
        for (int p = 0; p < producers; p++) {
            int first = p * each;
            var connection = run.connect();
            Session session = connection.createSession();
            MessageProducer producer = session.createProducer(run.queue(0));
            producer.setDeliveryMode(NON_PERSISTENT);
            producer.send(Messages.create(session, first)); // waits for the credit
            bursts.add(() -> {
                for (int id = first + 1; id < first + each; id++) {
                    producer.send(Messages.create(session, id, 15_000));
                }
                connection.close();
            });
        }
        for (Run.Action burst : bursts) {
            burst.run();
        }
        run.inbox("received").receive(consumer, producers * each);
    }

    /** Adds a consumer to a sending program. */
    private static Scenario received(String title, Scenario.Body sender, Kind kind) {
        return Scenario.of(title, run -> {
            Inbox inbox = run.inbox("received").listen(run.farSession().createConsumer(run.queue(0)));
            // A named producer waits until the mesh knows of the consumer; an anonymous one would not.
            Session session = run.session();
            session.createProducer(run.queue(0)).send(Messages.create(session, -100));
            inbox.await(1);
            sender.run(run);
            inbox.await(COUNT);
            run.observe("in order", inbox.inOrder());
        }, kind);
    }

    /** Every sender alternates between the delivery modes. Qpid JMS waits for the outcome of persistent messages only. */
    private static int mode(int id) {
        return id % 2 == 0 ? NON_PERSISTENT : PERSISTENT;
    }

    private static void named(Run run) throws Exception {
        Session session = run.session();
        MessageProducer producer = session.createProducer(run.queue(0));
        for (int id = 0; id < COUNT; id++) {
            producer.setDeliveryMode(mode(id));
            producer.send(Messages.create(session, id));
        }
    }

    private static void context(Run run, int sessionMode) throws Exception {
        try (JMSContext context = run.factory(run.url()).createContext(sessionMode)) {
            if (context.getTransacted()) {
                context.createProducer().setProperty(Messages.ID, -1).send(run.queue(0), "rolled back");
                context.rollback();
            }
            for (int id = 0; id < COUNT; id++) {
                Message message = context.createTextMessage("text");
                message.setIntProperty(Messages.ID, id);
                context.createProducer().setDeliveryMode(mode(id)).send(run.queue(0), message);
            }
            if (context.getTransacted()) {
                context.commit();
            }
        }
    }

    private static void withoutConsumer(Run run) {
        try (JMSContext context = run.factory(run.url()).createContext()) {
            run.attempt("send", () -> context.createProducer().send(run.queue(0), "text"));
        }
    }

    private static void template(Run run, ConnectionFactory factory, boolean transacted) {
        var template = new JmsTemplate(factory);
        template.setSessionTransacted(transacted);
        template.setExplicitQosEnabled(true);
        for (int i = 0; i < COUNT; i++) {
            int id = i;
            template.setDeliveryMode(mode(id));
            template.send(run.queue(0), session -> Messages.create(session, id));
        }
    }
}
