package sluice.scenarios;

import static jakarta.jms.Session.SESSION_TRANSACTED;
import static sluice.runner.Kind.ELSEWHERE;
import static sluice.runner.Kind.PLAIN;
import static sluice.runner.Kind.ROUTED;
import static sluice.runner.Kind.TEMPORARY;
import static sluice.runner.Kind.WAYPOINT;

import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.List;
import sluice.runner.Feeder;
import sluice.runner.Inbox;
import sluice.runner.Kind;
import sluice.runner.Messages;
import sluice.runner.Run;
import sluice.runner.Scenario;
import sluice.runner.Wait;

/** Transacted sessions. */
final class Transactions {
    private Transactions() {}

    static List<Scenario> all() {
        var all = new ArrayList<Scenario>();
        int rounds = Run.FULL ? 20 : 3;
        for (Kind kind : List.of(ROUTED, WAYPOINT, PLAIN)) {
            all.add(Scenario.of("txSend1x100B", run -> send(run, rounds, 1, 100), kind));
            all.add(Scenario.of("txSend5x100kB", run -> send(run, rounds, 5, 100_000), kind));
            all.add(Scenario.of("txSend1x500kB", run -> send(run, rounds, 1, 500_000), kind));
            all.add(Scenario.of("txSend1000x100B", run -> send(run, Run.FULL ? 5 : 1, 1000, 100), kind));
            all.add(Scenario.of("txReceive", Transactions::receive, kind));
            all.add(Scenario.of("txClose", Transactions::closeWithoutCommit, kind));
        }
        for (Kind kind : List.of(ROUTED, WAYPOINT)) {
            all.add(Scenario.of("txPoison", Transactions::poison, kind));
        }
        all.add(Scenario.of("txTwoBrokers", Transactions::twoBrokers, ROUTED, ELSEWHERE));
        List<Kind> kinds = List.of(ROUTED, WAYPOINT, PLAIN, TEMPORARY);
        for (Kind from : kinds) {
            for (Kind to : kinds) {
                all.add(Scenario.of("txMove", Transactions::move, from, to));
            }
        }
        return all;
    }

    /** Alternates rollbacks and commits. Messages that are rolled back have negative IDs. */
    private static void send(Run run, int rounds, int batch, int bytes) throws Exception {
        Inbox inbox = run.inbox("received").listen(run.farSession().createConsumer(run.queue(0)));
        Session session = run.session(SESSION_TRANSACTED);
        MessageProducer producer = session.createProducer(run.queue(0));
        for (int first = 0; first < rounds * batch; first += batch) {
            for (int id = first; id < first + batch; id++) {
                producer.send(Messages.create(session, -1 - id, bytes));
            }
            session.rollback();
            for (int id = first; id < first + batch; id++) {
                producer.send(Messages.create(session, id, bytes));
            }
            session.commit();
        }
        inbox.await(rounds * batch);
        run.observe("in order", inbox.inOrder());
    }

    /** Rolls back ten messages and then commits all, ten at a time. */
    private static void receive(Run run) throws Exception {
        int count = Run.FULL ? 500 : 50;
        Session session = run.session(SESSION_TRANSACTED);
        MessageConsumer consumer = session.createConsumer(run.queue(0));
        Feeder feeder = Feeder.start(run, run.queue(0), count);
        run.inbox("rolled back").receive(consumer, 10);
        session.rollback();
        Inbox committed = run.inbox("committed");
        for (int i = 0; i < count; i += 10) {
            committed.receive(consumer, 10);
            session.commit();
        }
        feeder.await();
    }

    /** Closing a session rolls back its sends, although the connection stays open. */
    private static void closeWithoutCommit(Run run) throws Exception {
        Inbox inbox = run.inbox("received").listen(run.farSession().createConsumer(run.queue(0)));
        var connection = run.connect();
        try (Session session = connection.createSession(SESSION_TRANSACTED)) {
            session.createProducer(run.queue(0)).send(Messages.create(session, -1));
        }
        Session session = connection.createSession(SESSION_TRANSACTED);
        Messages.send(session, run.queue(0), 3);
        session.commit();
        inbox.await(3);
    }

    /** The broker dead-letters a message after ten rollbacks. */
    private static void poison(Run run) throws Exception {
        Messages.fill(run, 1);
        Session session = run.session(SESSION_TRANSACTED);
        MessageConsumer consumer = session.createConsumer(run.queue(0));
        Inbox inbox = run.inbox("received");
        for (int i = 0; i < 10; i++) {
            inbox.receive(consumer, 1);
            session.rollback();
        }
        Wait.until("the dead letter", () -> run.broker().depth("DLQ." + run.address(0)) == 1);
    }

    /** Whether or not the second broker is allowed into the transaction, a rollback leaves nothing at either. */
    private static void twoBrokers(Run run) throws Exception {
        Session session = run.session(SESSION_TRANSACTED);
        Messages.send(session, run.queue(0), 3);
        run.attempt("send to the second broker", () -> session.createProducer(run.queue(1)).send(Messages.create(session, -1)));
        session.rollback();
        Session plain = run.session();
        Messages.send(plain, run.queue(1), 1);
        run.inbox("at the second broker").receive(plain.createConsumer(run.queue(1)), 1);
    }

    /** Forwards six messages, two per transaction, after a first transaction that is rolled back. */
    private static void move(Run run) throws Exception {
        Session sink = run.farSession();
        Queue to = run.queue(1, sink);
        Inbox target = run.inbox("target").listen(sink.createConsumer(to));
        Session worker = run.session(SESSION_TRANSACTED);
        Queue from = run.queue(0, worker);
        MessageConsumer consumer = worker.createConsumer(from);
        MessageProducer producer = worker.createProducer(to);
        Feeder feeder = Feeder.start(run, from, 6);
        Inbox source = run.inbox("source");
        for (int transaction = 0; transaction < 4; transaction++) {
            for (int i = 0; i < 2; i++) {
                Message message = source.receive(consumer, 1);
                producer.send(Messages.create(worker, Messages.id(message)));
            }
            if (transaction == 0) {
                worker.rollback();
            } else {
                worker.commit();
            }
        }
        target.await(6);
        feeder.await();
    }
}
