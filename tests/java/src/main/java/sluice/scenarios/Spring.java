package sluice.scenarios;

import static sluice.runner.Kind.PLAIN;
import static sluice.runner.Kind.ROUTED;
import static sluice.runner.Kind.WAYPOINT;

import jakarta.jms.Message;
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
        return Stream.of(ROUTED, WAYPOINT, PLAIN).map(kind -> Scenario.of("boot", Spring::forwardAndReply, kind, kind)).toList();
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
        template.setReceiveTimeout(Wait.TIMEOUT_MILLIS);
        Inbox replies = run.inbox("replies");
        for (int i = 0; i < 5; i++) {
            int id = i;
            replies.onMessage(Objects.requireNonNull(template.sendAndReceive(run.address(0), session -> Messages.create(session, id)), "no reply"));
        }
    }
}
