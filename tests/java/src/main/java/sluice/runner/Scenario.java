package sluice.runner;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * A JMS program with the kinds of the addresses that it uses. It reports what it sees and judges nothing.
 *
 * @param disruptive whether it restarts a broker or a router, and so cannot share them with other scenarios
 */
public record Scenario(String title, List<Kind> kinds, boolean disruptive, Body body) {
    /** The program. */
    public interface Body {
        void run(Run run) throws Exception;
    }

    public static Scenario of(String title, Body body, Kind... kinds) {
        return new Scenario(title, List.of(kinds), false, body);
    }

    public static Scenario disruptive(String title, Body body, Kind... kinds) {
        return new Scenario(title, List.of(kinds), true, body);
    }

    /** Returns a name such as "move-routed-plain", which is part of every address that the scenario uses. */
    public String name() {
        return title + kinds.stream().map(kind -> "-" + kind).collect(Collectors.joining());
    }

    String address(int index) {
        return kinds.get(index).prefix + "." + name() + "." + index;
    }

    List<String> addresses() {
        return IntStream.range(0, kinds.size()).mapToObj(this::address).toList();
    }

    boolean needsBroker() {
        return kinds.contains(Kind.ROUTED) || kinds.contains(Kind.WAYPOINT);
    }
}
