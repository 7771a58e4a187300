package sluice.scenarios;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import sluice.runner.Scenario;

/** All scenarios. */
public final class Catalog {
    private Catalog() {}

    public static Map<String, Scenario> byName() {
        return new TreeMap<>(Stream.of(
                Transactions.all(), Producers.all(), Consumers.all(), QueueFeatures.all(), FullAddresses.all(),
                Subscriptions.all(), Topics.all(), Outages.all(), Spring.all())
            .flatMap(List::stream)
            .collect(Collectors.toMap(Scenario::name, scenario -> scenario)));
    }
}
