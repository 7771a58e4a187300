package sluice.runner;

import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import java.util.Arrays;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Runs a scenario beside an idle bystander, and adds the observations that all scenarios have. The observation "failure" is never expected. */
final class Execution {
    private Execution() {}

    static void execute(Run run) throws Exception {
        if (run.scenario.disruptive()) {
            runAndClose(run);
        } else {
            try (var connection = new JmsConnectionFactory(run.url() + "?jms.requestTimeout=" + Wait.TIMEOUT_MILLIS).createConnection()) {
                connection.start();
                Session session = connection.createSession();
                Kind kind = run.broker() == null ? Kind.PLAIN : Kind.ROUTED;
                MessageConsumer bystander = session.createConsumer(session.createQueue(kind.prefix + ".bystander-" + run.name()));
                runAndClose(run);
                step(run, bystander::receiveNoWait);
            }
            run.observe("exceptions", run.asynchronousErrors);
        }
        if (run.scenario.needsBroker()) {
            step(run, () -> QueueReport.observe(run));
        }
    }

    private static void runAndClose(Run run) throws InterruptedException {
        step(run, () -> run.scenario.body().run(run));
        for (AutoCloseable resource : run.resources) {
            step(run, resource::close);
        }
    }

    /** Runs an action on its own thread, because a JMS call may block for ever. */
    private static void step(Run run, Run.Action action) throws InterruptedException {
        var task = new FutureTask<Void>(() -> {
            action.run();
            return null;
        });
        var thread = new Thread(task, run.name());
        thread.start();
        try {
            task.get(2 * Wait.TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            run.observe("failure", "blocked at " + place(thread.getStackTrace()));
            thread.interrupt();
        } catch (ExecutionException e) {
            run.observe("failure", e.getCause() + " at " + place(e.getCause().getStackTrace()));
        }
    }

    private static String place(StackTraceElement[] stack) {
        return Arrays.stream(stack)
            .filter(frame -> frame.getClassName().startsWith("sluice."))
            .limit(3)
            .map(frame -> frame.getFileName() + ":" + frame.getLineNumber())
            .collect(Collectors.joining(" < "));
    }
}
