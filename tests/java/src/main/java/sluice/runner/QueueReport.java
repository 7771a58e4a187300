package sluice.runner;

import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.activemq.artemis.core.server.Queue;

/** Reports the queues, dead-letter queues included, that a scenario leaves at the broker. */
final class QueueReport {
    private QueueReport() {}

    static void observe(Run run) throws Exception {
        var previous = new AtomicReference<List<String>>();
        try {
            // A message that is being requeued is briefly counted nowhere, so the depths must also repeat.
            Wait.until("the broker to get back its messages and drop its consumers", () -> {
                boolean idle = queues(run).stream().allMatch(QueueReport::isIdle);
                List<String> depths = idle ? depths(run) : null;
                List<String> before = previous.getAndSet(depths);
                return idle && depths.equals(before);
            });
        } finally {
            run.observe("depths", depths(run));
            run.observe("queue names", queues(run).stream().map(queue -> queue.getName().toString()).sorted().toList());
        }
    }

    private static List<Queue> queues(Run run) {
        String part = "." + run.name() + ".";
        return run.broker().queues().stream()
            .filter(queue -> (queue.getAddress() + " " + queue.getName()).contains(part))
            .filter(queue -> !isOfKind(queue, Kind.PLAIN) && !isOfKind(queue, Kind.ELSEWHERE))
            .toList();
    }

    private static boolean isOfKind(Queue queue, Kind kind) {
        return queue.getAddress().toString().startsWith(kind.prefix);
    }

    private static boolean isIdle(Queue queue) {
        int autoLinks = isOfKind(queue, Kind.WAYPOINT) ? 1 : 0;
        return queue.isDurable() && queue.getDeliveringCount() == 0 && queue.getConsumerCount() <= autoLinks;
    }

    private static List<String> depths(Run run) {
        return queues(run).stream().map(queue -> queue.getAddress() + "=" + queue.getMessageCount()).sorted().toList();
    }
}
