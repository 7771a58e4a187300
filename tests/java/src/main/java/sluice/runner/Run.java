package sluice.runner;

import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import jakarta.jms.Topic;
import java.io.IOException;
import java.util.Deque;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ConcurrentSkipListSet;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.apache.qpid.jms.JmsQueue;
import org.apache.qpid.jms.JmsTopic;
import sluice.broker.Artemis;

/** One scenario on one path: where it connects, what it has opened, and where it reports. */
public final class Run {
    /** Whether scenarios use their full sizes. */
    public static final boolean FULL = Boolean.getBoolean("sluice.full");

    /** A step that may throw. */
    public interface Action {
        void run() throws Exception;
    }

    final Scenario scenario;
    /** Classes of the exceptions that connections reported to their ExceptionListener. */
    final Set<String> asynchronousErrors = new ConcurrentSkipListSet<>();
    /** Closed, latest first, when the scenario ends. */
    final Deque<AutoCloseable> resources = new ConcurrentLinkedDeque<>();

    private final Driver driver;
    private final String near;
    private final String far;
    private final Artemis broker;

    Run(Scenario scenario, Driver driver, String near, String far, Artemis broker) {
        this.scenario = scenario;
        this.driver = driver;
        this.near = near;
        this.far = far;
        this.broker = broker;
    }

    /** Reports something that must be the same on every path. */
    public void observe(String key, Object value) {
        driver.write("observe", key, String.valueOf(value));
    }

    /** Reports whether an action returns or what it throws. The result is true if it returned. */
    public boolean attempt(String key, Action action) {
        try {
            action.run();
            observe(key, "returned");
            return true;
        } catch (Exception e) {
            driver.write("note", key + ": " + e);
            observe(key, "threw " + e.getClass().getSimpleName());
            return false;
        }
    }

    public boolean hasAsynchronousError() {
        return !asynchronousErrors.isEmpty();
    }

    /** Returns the broker, or null on a path without one. */
    public Artemis broker() {
        return broker;
    }

    public String name() {
        return scenario.name();
    }

    public Kind kind(int index) {
        return scenario.kinds().get(index);
    }

    public String address(int index) {
        return scenario.address(index);
    }

    public Queue queue(int index) {
        return new JmsQueue(address(index));
    }

    /** Like {@link #queue(int)}, but also covers temporary queues, which belong to the connection that receives from them. */
    public Queue queue(int index, Session receiver) throws JMSException {
        return kind(index) == Kind.TEMPORARY ? receiver.createTemporaryQueue() : queue(index);
    }

    public Topic topic(int index) {
        return new JmsTopic(address(index));
    }

    public String url() {
        return "amqp://" + near;
    }

    /** Returns the URL of the other end of a mesh. On other paths it equals {@link #url()}. */
    public String farUrl() {
        return "amqp://" + far;
    }

    public String brokerUrl() {
        return "amqp://127.0.0.1:" + broker.port();
    }

    public boolean isDirect() {
        return broker != null && url().equals(brokerUrl());
    }

    /** Returns a URL like {@link #url()} whose connections {@link #crash()} resets. */
    public String crashableUrl() throws IOException {
        return "amqp://" + driver.call("proxy");
    }

    public void crash() throws IOException {
        driver.call("crash");
    }

    /** Kills and restarts the router that is so many hops from the client, or else the last one. Without routers it resets the client's connections. */
    public void restartRouter(int hops) throws IOException {
        driver.call("restart", String.valueOf(hops));
    }

    public JmsConnectionFactory factory(String url) {
        var factory = new JmsConnectionFactory(url);
        factory.setExceptionListener(e -> {
            driver.write("note", "ExceptionListener: " + e);
            asynchronousErrors.add(e.getClass().getSimpleName());
        });
        return factory;
    }

    /** Returns a started connection. */
    public Connection connect(String url) throws JMSException {
        Connection connection = closeLater(factory(url).createConnection());
        connection.start();
        return connection;
    }

    public Connection connect() throws JMSException {
        return connect(url());
    }

    /** Returns a session on a new connection. */
    public Session session(int mode) throws JMSException {
        return connect().createSession(mode);
    }

    public Session session() throws JMSException {
        return session(Session.AUTO_ACKNOWLEDGE);
    }

    public Session farSession() throws JMSException {
        return connect(farUrl()).createSession();
    }

    public <T extends AutoCloseable> T closeLater(T resource) {
        resources.push(resource);
        return resource;
    }

    /** Returns an inbox whose content is reported when the scenario ends. */
    public Inbox inbox(String key) {
        var inbox = new Inbox();
        resources.addLast(() -> observe(key, inbox));
        return inbox;
    }
}
