package sluice.runner;

import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageListener;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.StringJoiner;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Records the IDs and delivery counts of the messages that an application receives. */
public final class Inbox implements MessageListener {
    private record Receipt(int id, int deliveryCount) {
        boolean follows(Receipt other) {
            return id == other.id + 1 && deliveryCount == other.deliveryCount;
        }
    }

    private final List<Receipt> receipts = new ArrayList<>();
    private final Semaphore arrivals = new Semaphore(0);

    @Override
    public synchronized void onMessage(Message message) {
        try {
            receipts.add(new Receipt(Messages.id(message), message.getIntProperty("JMSXDeliveryCount")));
        } catch (JMSException e) {
            throw new IllegalStateException(e);
        }
        arrivals.release();
    }

    /** Becomes the listener of a consumer. */
    public Inbox listen(MessageConsumer consumer) throws JMSException {
        consumer.setMessageListener(this);
        return this;
    }

    /** Waits for further messages to reach the listener. */
    public void await(int count) throws InterruptedException, TimeoutException {
        for (int i = 0; i < count; i++) {
            if (!arrivals.tryAcquire(Wait.TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)) {
                throw new TimeoutException("received " + i + " of " + count);
            }
        }
    }

    /** Receives messages from a consumer, and returns the last. */
    public Message receive(MessageConsumer consumer, int count) throws JMSException, TimeoutException {
        Message message = null;
        for (int i = 0; i < count; i++) {
            message = Messages.next(consumer);
            onMessage(message);
        }
        return message;
    }

    /** Returns the sorted IDs, without delivery counts. */
    public synchronized List<Integer> ids() {
        return receipts.stream().map(Receipt::id).sorted().toList();
    }

    public synchronized int highestDeliveryCount() {
        return receipts.stream().mapToInt(Receipt::deliveryCount).max().orElse(0);
    }

    public synchronized boolean inOrder() {
        return receipts.equals(sorted());
    }

    private List<Receipt> sorted() {
        return receipts.stream().sorted(Comparator.comparingInt(Receipt::deliveryCount).thenComparingInt(Receipt::id)).toList();
    }

    /** Returns ranges of IDs. In "0-9 0-4#2", ten messages were delivered for the first time and five of them again. */
    @Override
    public synchronized String toString() {
        List<Receipt> all = sorted();
        var text = new StringJoiner(" ").setEmptyValue("nothing");
        int start = 0;
        for (int end = 1; end <= all.size(); end++) {
            Receipt last = all.get(end - 1);
            if (end == all.size() || !all.get(end).follows(last)) {
                String ids = end - start == 1 ? String.valueOf(last.id()) : all.get(start).id() + "-" + last.id();
                text.add(last.deliveryCount() == 1 ? ids : ids + "#" + last.deliveryCount());
                start = end;
            }
        }
        return text.toString();
    }
}
