package sluice.runner;

import java.util.Locale;

/** What an address is to the routers. On a direct connection, every kind is an address of the broker. */
public enum Kind {
    ROUTED("orders"),
    WAYPOINT("invoices"),
    /** A link route to a second broker. */
    ELSEWHERE("stock"),
    PLAIN("plain"),
    TEMPORARY("");

    /** The prefixes of link routes and waypoints are those of the guide's recipes. */
    final String prefix;

    Kind(String prefix) {
        this.prefix = prefix;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
