package sluice.scenarios;

import static sluice.runner.Kind.ROUTED;
import static sluice.runner.Kind.WAYPOINT;

import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.activemq.artemis.core.settings.impl.AddressFullMessagePolicy;
import sluice.runner.Feeder;
import sluice.runner.Inbox;
import sluice.runner.Kind;
import sluice.runner.Messages;
import sluice.runner.Run;
import sluice.runner.Scenario;
import sluice.runner.Wait;

/** Addresses that reach their size limit at the broker. */
final class FullAddresses {
    private static final int LIMIT_BYTES = 100_000;
    private static final int BROKER_CREDIT = 1000;

    private FullAddresses() {}

    static List<Scenario> all() {
        var all = new ArrayList<Scenario>();
        for (Kind kind : List.of(ROUTED, WAYPOINT)) {
            all.add(Scenario.of("fullFail", FullAddresses::fail, kind));
            all.add(Scenario.of("txFull", FullAddresses::failInTransaction, kind));
            all.add(Scenario.of("fullBlock", FullAddresses::block, kind));
        }
        return all;
    }

    /** Exactly the sends that returned are stored, and the producer works again once there is room. */
    private static void fail(Run run) throws Exception {
        run.broker().limit(run.address(0), LIMIT_BYTES, AddressFullMessagePolicy.FAIL);
        Session session = run.session();
        MessageProducer producer = session.createProducer(run.queue(0));
        var sent = new AtomicInteger();
        run.attempt("fill", () -> {
            for (; sent.get() < 100; sent.incrementAndGet()) {
                producer.send(Messages.create(session, sent.get(), 10_000));
            }
        });
        MessageConsumer consumer = session.createConsumer(run.queue(0));
        var inbox = new Inbox();
        inbox.receive(consumer, sent.get());
        run.observe("received what was sent", inbox.ids().equals(IntStream.range(0, sent.get()).boxed().toList()));
        Wait.until("an empty queue", () -> run.broker().depth(run.address(0)) == 0);
        producer.send(Messages.create(session, 1000));
        run.inbox("afterwards").receive(consumer, 1);
    }

    /** The last send of a transaction is refused, which Qpid JMS does not wait for. Another would block, since Artemis drains the credit. */
    private static void failInTransaction(Run run) throws Exception {
        run.broker().limit(run.address(0), LIMIT_BYTES, AddressFullMessagePolicy.FAIL);
        Session session = run.session(Session.SESSION_TRANSACTED);
        MessageProducer producer = session.createProducer(run.queue(0));
        for (int id = 0; id < 3; id++) {
            producer.send(Messages.create(session, id, LIMIT_BYTES * 6 / 10));
        }
        Wait.until("the refusal", run::hasAsynchronousError);
        run.attempt("commit", session::commit);
    }

    /** The broker grants no more credit while the address is full. */
    private static void block(Run run) throws Exception {
        run.broker().limit(run.address(0), LIMIT_BYTES, AddressFullMessagePolicy.BLOCK);
        int count = BROKER_CREDIT + 100;
        Feeder feeder = Feeder.start(run, run.queue(0), count);
        Wait.until("the credit to be used", () -> run.broker().depth(run.address(0)) >= BROKER_CREDIT);
        Session session = run.session();
        run.observe("depth while blocked", run.broker().depth(run.address(0)));
        run.inbox("received").receive(session.createConsumer(run.queue(0)), count);
        feeder.await();
    }
}
