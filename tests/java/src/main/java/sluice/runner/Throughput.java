package sluice.runner;

import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Measures persistent sends of 1 kB for one second. */
final class Throughput {
    private static final long NANOS = Duration.ofSeconds(1).toNanos();

    private Throughput() {}

    /** Returns messages per second. Each producer has its own connection. A batch is the size of a transaction, or 0 for none. */
    static double measure(String url, String queue, int producers, int batch) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(producers);
        try {
            Callable<Double> producer = () -> produce(url, queue, batch);
            double total = 0;
            for (Future<Double> rate : threads.invokeAll(Collections.nCopies(producers, producer))) {
                total += rate.get();
            }
            return total;
        } finally {
            threads.shutdown();
        }
    }

    private static double produce(String url, String queue, int batch) throws JMSException {
        try (Connection connection = new JmsConnectionFactory(url).createConnection()) {
            Session session = connection.createSession(batch > 0 ? Session.SESSION_TRANSACTED : Session.AUTO_ACKNOWLEDGE);
            MessageProducer producer = session.createProducer(session.createQueue(queue));
            long start = System.nanoTime();
            int sent = 0;
            while (System.nanoTime() - start < NANOS) {
                for (int i = 0; i < Math.max(batch, 1); i++) {
                    producer.send(Messages.create(session, sent++, 1000));
                }
                if (batch > 0) {
                    session.commit();
                }
            }
            return sent * 1e9 / (System.nanoTime() - start);
        }
    }
}
