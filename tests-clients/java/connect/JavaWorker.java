import java.util.*;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.connector.policy.AllConnectorClientConfigOverridePolicy;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.runtime.Herder;
import org.apache.kafka.connect.runtime.Worker;
import org.apache.kafka.connect.runtime.distributed.DistributedConfig;
import org.apache.kafka.connect.runtime.distributed.DistributedHerder;
import org.apache.kafka.connect.runtime.isolation.Plugins;
import org.apache.kafka.connect.runtime.rest.entities.ConnectorInfo;
import org.apache.kafka.connect.storage.*;
import org.apache.kafka.connect.util.FutureCallback;
import org.apache.kafka.connect.util.SharedTopicAdmin;

/**
 * Apache Kafka's distributed worker without its REST server, whose jars are not installed. The argument is its
 * properties file. It prints a line for each line of standard input, and stops in order at the end of the input:
 * "create FILE", "pause NAME" and "states NAME".
 */
public class JavaWorker {
    public static void main(String[] args) throws Exception {
        DistributedHerder herder = herder(Utils.propsToStringMap(Utils.loadProps(args[0])));
        herder.start();
        while (!herder.isReady()) Thread.sleep(50);
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            String[] command = input.nextLine().split(" ", 2);
            System.out.println(run(herder, command[0], command[1]));
        }
        herder.stop();
        System.exit(0);
    }

    static String run(Herder herder, String command, String argument) throws Exception {
        if (command.equals("create")) {
            Map<String, String> config = Utils.propsToStringMap(Utils.loadProps(argument));
            FutureCallback<Herder.Created<ConnectorInfo>> created = new FutureCallback<>();
            herder.putConnectorConfig(config.get("name"), config, false, created);
            return created.get().result().name();
        }
        if (command.equals("pause")) {
            herder.pauseConnector(argument);
            return argument;
        }
        try {
            var status = herder.connectorStatus(argument);
            StringJoiner states = new StringJoiner(" ").add(status.connector().state());
            status.tasks().forEach(task -> states.add(task.state()));
            return states.toString();
        } catch (org.apache.kafka.connect.errors.NotFoundException e) {
            return "";
        }
    }

    static DistributedHerder herder(Map<String, String> properties) {
        Plugins plugins = new Plugins(properties);
        plugins.compareAndSwapWithDelegatingLoader();
        DistributedConfig config = new DistributedConfig(properties);
        SharedTopicAdmin admin = new SharedTopicAdmin(new HashMap<>(properties));
        JsonConverter json = new JsonConverter();
        json.configure(Map.of("schemas.enable", "false"), true);
        var offsets = new KafkaOffsetBackingStore(admin, () -> "java-", json);
        offsets.configure(config);
        var statuses = new KafkaStatusBackingStore(Time.SYSTEM, json, admin, "java-");
        statuses.configure(config);
        var policy = new AllConnectorClientConfigOverridePolicy();
        Worker worker = new Worker("java:0", Time.SYSTEM, plugins, config, offsets, policy);
        var configs = new KafkaConfigBackingStore(json, config, worker.configTransformer(), admin, "java-");
        // A single worker is the leader, so it forwards no request to this URL.
        return new DistributedHerder(
            config, Time.SYSTEM, worker, config.kafkaClusterId(), statuses, configs, "http://127.0.0.1:0/", null,
            policy, List.of(), admin);
    }
}
