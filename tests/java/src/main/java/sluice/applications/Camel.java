package sluice.applications;

import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.component.jms.JmsComponent;
import org.apache.camel.impl.DefaultCamelContext;
import org.apache.qpid.jms.JmsConnectionFactory;

/** The Camel application of TestApplications. Without a pool, Camel opens and closes a connection for each send. */
public final class Camel {
    private Camel() {
    }

    public static void main(String[] settings) throws Exception {
        var context = new DefaultCamelContext();
        context.addComponent("jms", JmsComponent.jmsComponent(new JmsConnectionFactory(Commands.url(settings))));
        RouteBuilder.addRoutes(context, routes -> routes.from("jms:queue:" + Commands.SOURCE)
            .process(exchange -> Commands.work(exchange.getMessage().getBody(String.class))));
        context.start();

        var template = context.createProducerTemplate();
        String target = "jms:queue:" + Commands.TARGET;
        Commands.serve((command, body) -> {
            if (command.equals("request")) {
                return body.equals(template.requestBody(target + "?requestTimeout=" + Commands.TIMEOUT_MILLIS, body));
            }
            template.sendBody(command.equals("send") ? target : target + "?deliveryPersistent=false", body);
            return true;
        });
    }
}
