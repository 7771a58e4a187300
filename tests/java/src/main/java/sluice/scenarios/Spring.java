package sluice.scenarios;

import static sluice.runner.Kind.PLAIN;
import static sluice.runner.Kind.ROUTED;
import static sluice.runner.Kind.WAYPOINT;

import jakarta.jms.DeliveryMode;
import jakarta.jms.Message;
import jakarta.jms.Session;
import jakarta.jms.TemporaryQueue;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jms.core.JmsTemplate;
import sluice.runner.Inbox;
import sluice.runner.Messages;
import sluice.runner.Run;
import sluice.runner.Scenario;
import sluice.runner.Wait;
import sluice.spring.Application;

/** The Spring Boot application, whose listener is transacted by default. */
final class Spring {
    private static final int COUNT = 10;

    private Spring() {}

    static List<Scenario> all() {
        return Stream.of(ROUTED, WAYPOINT, PLAIN).flatMap(kind -> Stream.of(
            Scenario.of("boot", Spring::forwardAndReply, kind, kind),
            Scenario.of("lateReply", Spring::replyLate, kind, PLAIN))).toList();
    }

    /** Applications share the JVM's logging system, so they start one at a time. */
    private static synchronized ConfigurableApplicationContext start(Run run) {
        return SpringApplication.run(Application.class,
            "--amqp.url=" + run.url(), "--from=" + run.address(0), "--to=" + run.address(1), "--spring.main.banner-mode=off");
    }

    /** The listener forwards messages, one of them at the second attempt, and then answers requests to temporary queues. */
    private static void forwardAndReply(Run run) throws Exception {
        Inbox forwarded = run.inbox("forwarded").listen(run.farSession().createConsumer(run.queue(1)));
        JmsTemplate template = run.closeLater(start(run)).getBean(JmsTemplate.class);
        for (int i = 0; i < COUNT; i++) {
            int id = i;
            template.send(run.address(0), session -> {
                Message message = Messages.create(session, id);
                message.setBooleanProperty("failOnce", id == 3);
                return message;
            });
        }
        forwarded.await(COUNT);
        request(run, template);
    }

    /** The listener gets a request whose sender has deleted its temporary queue, and still answers later ones. */
    private static void replyLate(Run run) throws Exception {
        JmsTemplate template = run.closeLater(start(run)).getBean(JmsTemplate.class);
        Session session = run.session();
        TemporaryQueue replyTo = session.createTemporaryQueue();
        Message late = Messages.create(session, COUNT);
        late.setJMSReplyTo(replyTo);
        replyTo.delete();
        session.createProducer(run.queue(0)).send(late, DeliveryMode.NON_PERSISTENT, Message.DEFAULT_PRIORITY, 0);
        request(run, template);
    }

    private static void request(Run run, JmsTemplate template) {
        template.setReceiveTimeout(Wait.TIMEOUT_MILLIS);
        Inbox replies = run.inbox("replies");
        for (int i = 0; i < 5; i++) {
            int id = i;
            replies.onMessage(Objects.requireNonNull(template.sendAndReceive(run.address(0), session -> Messages.create(session, id)), "no reply"));
        }
    }
}
