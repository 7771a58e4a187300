package sluice.runner;

import jakarta.jms.BytesMessage;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.util.concurrent.TimeoutException;

/** Creates, sends and receives numbered messages. */
public final class Messages {
    /** The property that holds a message's number. */
    public static final String ID = "number";

    private Messages() {}

    public static Message create(Session session, int id, int bytes) throws JMSException {
        BytesMessage message = session.createBytesMessage();
        message.writeBytes(new byte[bytes]);
        message.setIntProperty(ID, id);
        return message;
    }

    public static Message create(Session session, int id) throws JMSException {
        return create(session, id, 100);
    }

    public static int id(Message message) throws JMSException {
        return message.getIntProperty(ID);
    }

    /** Sends the messages 0 to count-1. */
    public static void send(Session session, Destination to, int count) throws JMSException {
        try (MessageProducer producer = session.createProducer(to)) {
            for (int id = 0; id < count; id++) {
                producer.send(create(session, id));
            }
        }
    }

    /** Puts the messages 0 to count-1 into the scenario's first queue, bypassing the routers. */
    public static void fill(Run run, int count) throws JMSException {
        try (var connection = run.connect(run.brokerUrl())) {
            Session session = connection.createSession(Session.SESSION_TRANSACTED);
            send(session, run.queue(0), count);
            session.commit();
        }
    }

    public static Message next(MessageConsumer consumer) throws JMSException, TimeoutException {
        Message message = consumer.receive(Wait.TIMEOUT_MILLIS);
        if (message == null) {
            throw new TimeoutException("no message");
        }
        return message;
    }
}
