package sluice.runner;

import jakarta.jms.CompletionListener;
import jakarta.jms.Destination;
import jakarta.jms.Message;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/** Sends persistent messages in the background without waiting for each outcome, which on a plain address comes from the consumer. */
public final class Feeder implements CompletionListener {
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private final AtomicInteger unsettled;

    private Feeder(int count) {
        unsettled = new AtomicInteger(count);
    }

    /** Starts to send the messages 0 to count-1, from the other end of a mesh. */
    public static Feeder start(Run run, Destination to, int count) {
        return start(run, to, count, run.farUrl());
    }

    public static Feeder start(Run run, Destination to, int count, String url) {
        var feeder = new Feeder(count);
        new Thread(() -> {
            try {
                Session session = run.connect(url).createSession();
                MessageProducer producer = session.createProducer(to);
                for (int id = 0; id < count; id++) {
                    producer.send(Messages.create(session, id), feeder);
                }
            } catch (Exception e) {
                feeder.done.completeExceptionally(e);
            }
        }).start();
        return feeder;
    }

    /** Waits until all messages are accepted, and throws if one is not. */
    public void await() throws Exception {
        done.get(Wait.TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Reports whether all messages are accepted within a time. */
    public boolean finishesWithin(long millis) throws InterruptedException, ExecutionException {
        try {
            done.get(millis, TimeUnit.MILLISECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        }
    }

    @Override
    public void onCompletion(Message message) {
        if (unsettled.decrementAndGet() == 0) {
            done.complete(null);
        }
    }

    @Override
    public void onException(Message message, Exception e) {
        done.completeExceptionally(e);
    }
}
