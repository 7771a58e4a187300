package sluice.broker;

import java.nio.file.Path;
import java.util.List;
import org.apache.activemq.artemis.api.core.QueueConfiguration;
import org.apache.activemq.artemis.api.core.RoutingType;
import org.apache.activemq.artemis.api.core.SimpleString;
import org.apache.activemq.artemis.core.config.Configuration;
import org.apache.activemq.artemis.core.config.amqpBrokerConnectivity.AMQPBrokerConnectConfiguration;
import org.apache.activemq.artemis.core.config.amqpBrokerConnectivity.AMQPBrokerConnectionAddressType;
import org.apache.activemq.artemis.core.config.amqpBrokerConnectivity.AMQPBrokerConnectionElement;
import org.apache.activemq.artemis.core.config.impl.ConfigurationImpl;
import org.apache.activemq.artemis.core.postoffice.QueueBinding;
import org.apache.activemq.artemis.core.server.ActiveMQServer;
import org.apache.activemq.artemis.core.server.ActiveMQServers;
import org.apache.activemq.artemis.core.server.JournalType;
import org.apache.activemq.artemis.core.server.Queue;
import org.apache.activemq.artemis.core.settings.impl.AddressFullMessagePolicy;
import org.apache.activemq.artemis.core.settings.impl.AddressSettings;

/** An embedded, persistent broker on the loopback. Its address settings are those of "artemis create", with a dead-letter queue per address. */
public final class Artemis {
    private final int port;
    private final Configuration configuration;
    private volatile ActiveMQServer server;

    public Artemis(int port, Path data) throws Exception {
        this.port = port;
        configuration = new ConfigurationImpl()
            .setName("artemis-" + port)
            .addAcceptorConfiguration("amqp", "tcp://127.0.0.1:" + port + "?protocols=AMQP;amqpCredits=1000;amqpLowCredits=300")
            .setSecurityEnabled(false)
            .setJMXManagementEnabled(false)
            .setMaxDiskUsage(-1)
            .setJournalType(JournalType.NIO)
            .setJournalFileSize(2 << 20)
            .addAddressSetting("#", defaultSettings());
        configuration.setBrokerInstance(data.toFile());
        if (!Boolean.getBoolean("sluice.fsync")) {
            // The journal still survives the death of the process.
            configuration.setJournalDatasync(false).setJournalBufferTimeout_NIO(0);
        }
    }

    /** Runs a broker until the process is killed. Arguments: PORT DIRECTORY. */
    public static void main(String[] args) throws Exception {
        new Artemis(Integer.parseInt(args[0]), Path.of(args[1])).start();
        System.out.println("ready");
        Thread.currentThread().join();
    }

    private static AddressSettings defaultSettings() {
        return new AddressSettings()
            .setDeadLetterAddress(SimpleString.of("DLQ"))
            .setAutoCreateDeadLetterResources(true)
            .setExpiryAddress(SimpleString.of("ExpiryQueue"))
            .setAutoDeleteQueues(false)
            .setAutoDeleteAddresses(false);
    }

    public int port() {
        return port;
    }

    /** Makes the broker, once started, connect to a router's listener and serve a queue as its peer. */
    @SuppressWarnings("deprecation") // Artemis has deprecated peer connections, but deployments still use them
    public void peer(String router, String queue) throws Exception {
        var connection = new AMQPBrokerConnectConfiguration("router", "tcp://" + router);
        connection.setRetryInterval(100).setReconnectAttempts(-1);
        connection.addElement(new AMQPBrokerConnectionElement().setType(AMQPBrokerConnectionAddressType.PEER).setMatchAddress(queue));
        connection.parseURI();
        configuration.addAMQPConnection(connection).addQueueConfiguration(QueueConfiguration.of(queue).setRoutingType(RoutingType.ANYCAST));
    }

    public void start() throws Exception {
        server = ActiveMQServers.newActiveMQServer(configuration, true);
        server.start();
        if (!server.isActive()) {
            throw new IllegalStateException("the broker did not start on port " + port);
        }
    }

    public void stop() throws Exception {
        server.stop();
    }

    /** Limits the bytes that an address may hold. */
    public void limit(String address, int bytes, AddressFullMessagePolicy policy) {
        server.getAddressSettingsRepository().addMatch(address, defaultSettings().setMaxSizeBytes(bytes).setAddressFullMessagePolicy(policy));
    }

    /** Returns the number of messages in a queue, including those delivered but not yet acknowledged. */
    public long depth(String name) {
        Queue queue = server.locateQueue(name);
        return queue == null ? 0 : queue.getMessageCount();
    }

    /** Waits until a queue has finished a drain, which takes it two tasks. Artemis ignores a drain that arrives before. */
    public void finishDrain(String name) {
        Queue queue = server.locateQueue(name);
        queue.flushExecutor();
        queue.flushExecutor();
    }

    public List<Queue> queues() {
        return server.getPostOffice().getAllBindings()
            .filter(QueueBinding.class::isInstance)
            .map(binding -> ((QueueBinding) binding).getQueue())
            .toList();
    }
}
