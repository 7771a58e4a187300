package sluice.quarkus;

import io.quarkus.runtime.QuarkusApplication;
import io.quarkus.runtime.annotations.QuarkusMain;
import io.smallrye.reactive.messaging.amqp.IncomingAmqpMetadata;
import io.smallrye.reactive.messaging.amqp.OutgoingAmqpMetadata;
import io.smallrye.reactive.messaging.annotations.Blocking;
import io.vertx.amqp.AmqpClient;
import io.vertx.amqp.AmqpClientOptions;
import io.vertx.amqp.AmqpMessage;
import io.vertx.core.Vertx;
import jakarta.enterprise.context.ApplicationScoped;
import jakarta.inject.Inject;
import java.util.Scanner;
import org.eclipse.microprofile.reactive.messaging.Channel;
import org.eclipse.microprofile.reactive.messaging.Emitter;
import org.eclipse.microprofile.reactive.messaging.Incoming;
import org.eclipse.microprofile.reactive.messaging.Message;

/** The Quarkus application of TestApplications. SmallRye has no temporary queues, so its reply address has a name. */
@QuarkusMain
@ApplicationScoped
public class Application implements QuarkusApplication {
    @Inject
    Vertx vertx;

    @Channel("requests")
    Emitter<String> requests;

    @Channel("replies")
    Emitter<String> replies;

    @Incoming("work")
    @Blocking
    void work(String body, IncomingAmqpMetadata request) throws InterruptedException {
        System.out.println("received " + body);
        if (body.startsWith("slow")) {
            Thread.sleep(6000);
        }
        if (request.getReplyTo() != null) {
            var metadata = OutgoingAmqpMetadata.builder().withAddress(request.getReplyTo()).build();
            replies.send(Message.of(body).addMetadata(metadata));
        }
    }

    @Incoming("answers")
    void done(String body) {
        System.out.println("done " + body);
    }

    @Override
    public int run(String... args) {
        var replyTo = OutgoingAmqpMetadata.builder().withReplyTo("answers").build();
        for (var input = new Scanner(System.in); input.hasNext();) {
            String command = input.next();
            String body = input.next();
            try {
                switch (command) {
                    case "send" -> requests.send(body).thenRun(() -> done(body));
                    case "request" -> requests.send(Message.of(body).addMetadata(replyTo));
                    default -> sendAndClose(body);
                }
            } catch (IllegalStateException e) {
                System.err.println(body + ": " + e);
            }
        }
        return 0;
    }

    /** Uses the client beneath SmallRye, because a channel closes only with its application. */
    private void sendAndClose(String body) {
        int port = Integer.parseInt(System.getenv("APP_PORT"));
        var options = new AmqpClientOptions().setHost("localhost").setPort(port).setSsl(true);
        AmqpClient.create(vertx, options).createSender(System.getenv("APP_TARGET"))
            .onSuccess(sender -> sender.drainHandler(credit -> {
                sender.drainHandler(null);
                sender.send(AmqpMessage.create().withBody(body).build());
                sender.connection().close().onSuccess(closed -> done(body));
            }));
    }
}
