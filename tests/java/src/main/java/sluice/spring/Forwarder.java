package sluice.spring;

import org.springframework.jms.annotation.JmsListener;
import org.springframework.messaging.Message;
import org.springframework.messaging.handler.annotation.SendTo;
import org.springframework.stereotype.Component;

/** Returns each message to its reply address, or else forwards it. Spring Boot does both in the listener's transaction. */
@Component
public class Forwarder {
    @JmsListener(destination = "${from}")
    @SendTo("${to}")
    public Message<?> forward(Message<?> message) {
        if (Boolean.TRUE.equals(message.getHeaders().get("failOnce")) && Boolean.FALSE.equals(message.getHeaders().get("jms_redelivered"))) {
            throw new IllegalStateException("failing once, as requested");
        }
        return message;
    }
}
