package sluice.scenarios;

import jakarta.jms.ConnectionFactory;
import org.messaginghub.pooled.jms.JmsPoolConnectionFactory;
import org.springframework.jms.connection.CachingConnectionFactory;
import sluice.runner.Run;

/** The connection factories that applications put in front of Qpid JMS, with their default settings. */
final class Factories {
    private Factories() {}

    static ConnectionFactory pooled(Run run) {
        var pool = new JmsPoolConnectionFactory();
        pool.setConnectionFactory(run.factory(run.url()));
        run.closeLater(pool::stop);
        return pool;
    }

    static ConnectionFactory cached(Run run, String url) {
        var cache = new CachingConnectionFactory(run.factory(url));
        cache.setCacheConsumers(false); // as in Spring Boot
        run.closeLater(cache::destroy);
        return cache;
    }
}
