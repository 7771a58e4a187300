package example;

import jakarta.jms.ConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.messaging.handler.annotation.Header;

/** Places an order for each argument, and writes an invoice for each order. */
@SpringBootApplication
public class Billing {
    private final JmsTemplate jms;

    Billing(JmsTemplate jms) {
        this.jms = jms;
    }

    public static void main(String[] orders) {
        var jms = SpringApplication.run(Billing.class).getBean(JmsTemplate.class);
        for (String order : orders) {
            jms.convertAndSend("shop.orders", order);
        }
    }

    @Bean
    static ConnectionFactory connectionFactory(@Value("${amqp.url}") String url) {
        return new JmsConnectionFactory(url);
    }

    /** Spring Boot receives the order and sends the invoice in one transaction. */
    @JmsListener(destination = "shop.orders")
    void bill(String order, @Header("JMSXDeliveryCount") int attempt) {
        jms.convertAndSend("shop.invoices", "invoice for " + order + ", attempt " + attempt);
        if (order.equals("coffee") && attempt == 1) {
            throw new IllegalStateException("failing once, to show a rollback");
        }
        System.out.println("billed " + order);
    }
}
