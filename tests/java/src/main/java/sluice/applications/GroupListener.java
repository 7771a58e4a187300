package sluice.applications;

import jakarta.jms.ConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.jms.autoconfigure.DefaultJmsListenerContainerFactoryConfigurer;
import org.springframework.context.annotation.Bean;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.config.DefaultJmsListenerContainerFactory;
import org.springframework.jms.config.JmsListenerEndpointRegistry;
import org.springframework.jms.connection.CachingConnectionFactory;

/**
 * The Spring Boot service of TestGroups_RollingDeployment. It has the default prefetch and a transacted listener, which
 * subscribes at the first command, so that the test can add an instance in the middle of a burst of events.
 */
@EnableAutoConfiguration
public class GroupListener {
    public static void main(String[] args) {
        var context = SpringApplication.run(GroupListener.class, "--spring.main.banner-mode=off", "--spring.jms.listener.auto-startup=false");
        System.out.println("is ready");
        Commands.serve((command, body) -> {
            context.getBean(JmsListenerEndpointRegistry.class).start();
            return true;
        });
    }

    @Bean
    ConnectionFactory connectionFactory() {
        var factory = new CachingConnectionFactory(new JmsConnectionFactory(System.getenv("APP_URL")));
        factory.setCacheConsumers(false);
        return factory;
    }

    @Bean
    DefaultJmsListenerContainerFactory jmsListenerContainerFactory(DefaultJmsListenerContainerFactoryConfigurer configurer, ConnectionFactory connections) {
        var factory = new DefaultJmsListenerContainerFactory();
        configurer.configure(factory, connections);
        factory.setSubscriptionDurable(true);
        factory.setSubscriptionShared(true);
        return factory;
    }

    @JmsListener(destination = "${APP_SOURCE}", subscription = "billing")
    public void bill(String event) {
        GroupClients.process(event, true);
    }
}
