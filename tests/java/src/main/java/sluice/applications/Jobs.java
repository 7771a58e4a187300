package sluice.applications;

import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.jms.connection.CachingConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.core.ProducerCallback;

/** The JmsTemplate producer of TestApplications_WorkQueue. It logs a failed send, and goes on. */
public final class Jobs {
    private Jobs() {
    }

    public static void main(String[] args) {
        var template = new JmsTemplate(new CachingConnectionFactory(new JmsConnectionFactory(System.getenv("APP_URL"))));
        Commands.serve((link, body) -> {
            if (link.equals("named")) {
                template.convertAndSend(Commands.TARGET, body);
                return true;
            }
            return template.execute((ProducerCallback<Boolean>) (session, producer) -> {
                producer.send(session.createQueue(Commands.TARGET), session.createTextMessage(body));
                return true;
            });
        });
    }
}
