package sluice.spring;

import jakarta.jms.ConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.jms.connection.CachingConnectionFactory;

/** A Spring Boot application with default settings. Its properties are amqp.url, from and to. */
@SpringBootApplication(proxyBeanMethods = false)
public class Application {
    public static void main(String[] args) {
        SpringApplication.run(Application.class, args);
        System.out.println("ready");
    }

    @Bean
    ConnectionFactory connectionFactory(@Value("${amqp.url}") String url) {
        var factory = new CachingConnectionFactory(new JmsConnectionFactory(url));
        factory.setCacheConsumers(false);
        return factory;
    }
}
