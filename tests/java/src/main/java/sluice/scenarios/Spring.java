package sluice.scenarios;

import static sluice.runner.Kind.PLAIN;
import static sluice.runner.Kind.ROUTED;
import static sluice.runner.Kind.WAYPOINT;

import jakarta.jms.Connection;
import jakarta.jms.DeliveryMode;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import jakarta.jms.TemporaryQueue;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jms.connection.SingleConnectionFactory;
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
            Scenario.of("lateReply", Spring::replyLate, kind, PLAIN),
            Scenario.of("sharedReplyQueue", Spring::shareReplyQueue, kind))).toList();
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

    /** Four threads share one temporary queue. For each request, the template creates a consumer that selects the reply. */
    private static void shareReplyQueue(Run run) throws Exception {
        Session service = run.farSession();
        service.createConsumer(run.queue(0)).setMessageListener(request -> reply(service, request));
        Connection connection = run.connect();
        Queue requests = run.queue(0);
        Queue replies = connection.createSession().createTemporaryQueue();
        var template = new JmsTemplate(new SingleConnectionFactory(connection));
        template.setReceiveTimeout(Wait.TIMEOUT_MILLIS);
        List<Callable<Boolean>> calls = IntStream.range(0, 20 * COUNT).<Callable<Boolean>>mapToObj(id -> () -> {
            Message reply = template.sendAndReceive(requests, replies, session -> Messages.create(session, id));
            return Messages.id(Objects.requireNonNull(reply, "no reply")) == id;
        }).toList();
        ExecutorService threads = Executors.newFixedThreadPool(4);
        try {
            int answered = 0;
            for (Future<Boolean> call : calls.stream().map(threads::submit).toList()) {
                answered += call.get() ? 1 : 0;
            }
            run.observe("requests with their own reply", answered);
        } finally {
            threads.shutdownNow();
        }
    }

    private static void reply(Session session, Message request) {
        try (MessageProducer producer = session.createProducer(request.getJMSReplyTo())) {
            Message reply = Messages.create(session, Messages.id(request));
            reply.setJMSCorrelationID(Objects.requireNonNullElse(request.getJMSCorrelationID(), request.getJMSMessageID()));
            producer.send(reply);
        } catch (JMSException e) {
            throw new IllegalStateException(e);
        }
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
