package sluice.applications;

import jakarta.jms.CompletionListener;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageListener;
import jakarta.jms.Session;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.jms.connection.CachingConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;

/**
 * The Qpid JMS producer and workers of groups_test.go. The command "GROUP EVENT" sends a persistent message, and
 * "accepted EVENT" reports its outcome. The arguments, if any, are a kind of worker and a URL for each worker.
 */
public final class GroupClients {
    private static final long JOB_NANOS = 10_000_000;
    private static final Set<String> FAILED = ConcurrentHashMap.newKeySet();

    private GroupClients() {
    }

    public static void main(String[] args) throws JMSException {
        for (int i = 1; i < args.length; i++) {
            startWorker(args[0], new JmsConnectionFactory(args[i]));
        }
        var session = new JmsConnectionFactory(System.getenv("APP_URL")).createConnection().createSession();
        var producer = session.createProducer(args.length == 0 ? session.createTopic(Commands.TARGET) : session.createQueue(Commands.TARGET));
        System.out.println("is ready");
        Commands.serve((group, event) -> {
            var message = session.createTextMessage(event);
            message.setStringProperty("JMSXGroupID", group);
            producer.send(message, new CompletionListener() {
                @Override
                public void onCompletion(Message sent) {
                    System.out.println("accepted " + event);
                }

                @Override
                public void onException(Message sent, Exception e) {
                    System.err.println(event + ": " + e);
                }
            });
            return false;
        });
    }

    /** Works on an event, and prints "attempt EVENT START END SUCCEEDED". All JVMs of a machine share the clock. */
    static boolean process(String event, boolean succeeds) {
        long start = System.nanoTime();
        LockSupport.parkNanos(JOB_NANOS);
        System.out.println("attempt " + event + " " + start + " " + System.nanoTime() + " " + succeeds);
        return succeeds;
    }

    /** Fails the first attempt at every seventh event. */
    private static boolean attempt(Message message) {
        try {
            String event = message.getBody(String.class);
            return process(event, Integer.parseInt(event) % 7 != 0 || !FAILED.add(event));
        } catch (JMSException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void startWorker(String kind, ConnectionFactory factory) {
        switch (kind) {
            case "receive-transacted" -> inBackground(() -> receive(factory, Session.SESSION_TRANSACTED));
            case "receive-client" -> inBackground(() -> receive(factory, Session.CLIENT_ACKNOWLEDGE));
            case "template" -> inBackground(() -> poll(factory));
            case "container-transacted" -> startContainer(factory, Session.SESSION_TRANSACTED);
            case "container-client" -> startContainer(factory, Session.CLIENT_ACKNOWLEDGE);
            case "listener-auto" -> listen(factory);
            default -> throw new IllegalArgumentException(kind);
        }
    }

    private static void inBackground(Callable<Void> worker) {
        new Thread(() -> {
            try {
                worker.call();
            } catch (Exception e) {
                System.err.println(e);
            }
        }).start();
    }

    private static Void receive(ConnectionFactory factory, int mode) throws JMSException {
        var context = factory.createContext(mode);
        var consumer = context.createConsumer(context.createQueue(Commands.TARGET));
        while (true) {
            Message message = consumer.receive(100);
            if (message == null) {
                continue;
            }
            boolean succeeded = attempt(message);
            if (context.getTransacted() && succeeded) {
                context.commit();
            } else if (context.getTransacted()) {
                context.rollback();
            } else if (succeeded) {
                message.acknowledge();
            } else {
                context.recover();
            }
        }
    }

    /** Attaches anew for each message. The template acknowledges it before it is processed, so no attempt may fail. */
    private static Void poll(ConnectionFactory factory) {
        var caching = new CachingConnectionFactory(factory);
        caching.setCacheConsumers(false);
        var template = new JmsTemplate(caching);
        template.setReceiveTimeout(100);
        while (true) {
            if (template.receiveAndConvert(Commands.TARGET) instanceof String event) {
                process(event, true);
            }
        }
    }

    private static void onMessage(Message message) {
        if (!attempt(message)) {
            throw new IllegalStateException("failing once");
        }
    }

    private static void listen(ConnectionFactory factory) {
        var context = factory.createContext(Session.AUTO_ACKNOWLEDGE);
        context.createConsumer(context.createQueue(Commands.TARGET)).setMessageListener(GroupClients::onMessage);
    }

    private static void startContainer(ConnectionFactory factory, int mode) {
        var container = new DefaultMessageListenerContainer();
        container.setConnectionFactory(factory);
        container.setDestinationName(Commands.TARGET);
        container.setSessionTransacted(mode == Session.SESSION_TRANSACTED);
        container.setSessionAcknowledgeMode(mode);
        container.setMessageListener((MessageListener) GroupClients::onMessage);
        container.afterPropertiesSet();
        container.start();
    }
}
