package sluice.applications;

import jakarta.jms.BytesMessage;
import jakarta.jms.JMSException;
import org.apache.qpid.jms.JmsConnectionFactory;

/** The Qpid JMS receiver of TestBrokenUpload. Its arguments are a URL and a source, and it prints the size of each body. */
public final class Sizes {
    private Sizes() {
    }

    public static void main(String[] args) throws JMSException {
        try (var connection = new JmsConnectionFactory(args[0]).createConnection()) {
            var session = connection.createSession();
            var source = args[1].equals("jobs") ? session.createQueue(args[1]) : session.createTopic(args[1]);
            var consumer = session.createConsumer(source);
            connection.start();
            while (consumer.receive() instanceof BytesMessage message) {
                System.out.println(message.getBodyLength());
            }
        }
    }
}
