package sluice.applications;

import jakarta.jms.JMSException;
import org.apache.qpid.jms.JmsConnectionFactory;

/** The Qpid JMS producer and consumer of TestDefaultsKeepMessages. The producer logs a failed send, and goes on. */
public final class PlainJms {
    private PlainJms() {
    }

    public static void main(String[] args) throws JMSException, InterruptedException {
        var connection = new JmsConnectionFactory(System.getenv("APP_URL")).createConnection();
        var session = connection.createSession();
        if (Commands.SOURCE == null) {
            var producer = session.createProducer(session.createQueue(Commands.TARGET));
            Commands.serve((link, body) -> {
                producer.send(session.createTextMessage(body));
                return true;
            });
            return;
        }
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            try {
                connection.close();
            } catch (JMSException e) {
                System.err.println(e);
            }
        }));
        // Unlike receive, a listener gets a message before the library accepts it.
        session.createConsumer(session.createQueue(Commands.SOURCE)).setMessageListener(message -> {
            try {
                System.out.println("received " + message.getBody(String.class));
            } catch (JMSException e) {
                System.out.println(e);
            }
        });
        connection.start();
        Thread.currentThread().join();
    }
}
