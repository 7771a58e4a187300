package sluice.applications;

import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.TextMessage;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.connection.CachingConnectionFactory;
import org.springframework.jms.core.JmsTemplate;

/** The Spring Boot application of TestApplications. Its listener is transacted, which is the default. */
@SpringBootApplication(proxyBeanMethods = false)
public class SpringJms {
    public static void main(String[] settings) {
        String url = Commands.url(settings);
        var template = SpringApplication.run(SpringJms.class, "--amqp.url=" + url).getBean(JmsTemplate.class);
        template.setReceiveTimeout(Commands.TIMEOUT_MILLIS);

        // Without a caching factory, a template closes its connection after each send.
        var closing = new JmsTemplate(new JmsConnectionFactory(url));
        closing.setExplicitQosEnabled(true);
        closing.setDeliveryPersistent(false);

        Commands.serve((command, body) -> {
            if (command.equals("request")) {
                var reply = template.sendAndReceive(Commands.TARGET, session -> session.createTextMessage(body));
                return reply != null && body.equals(reply.getBody(String.class));
            }
            (command.equals("send") ? template : closing).convertAndSend(Commands.TARGET, body);
            return true;
        });
    }

    @Bean
    ConnectionFactory connectionFactory(@Value("${amqp.url}") String url) {
        var factory = new CachingConnectionFactory(new JmsConnectionFactory(url));
        factory.setCacheConsumers(false);
        return factory;
    }

    @JmsListener(destination = "${APP_SOURCE}")
    public String work(TextMessage message) throws JMSException, InterruptedException {
        Commands.work(message.getText());
        return message.getJMSReplyTo() == null ? null : message.getText();
    }
}
