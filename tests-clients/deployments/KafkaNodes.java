import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.security.auth.login.Configuration;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/**
 * Runs one Apache Kafka cluster after another in a single JVM. Each input line is JSON with the system `properties`,
 * and for each of the `nodes` its `config` file and `format` arguments. Prints STARTED or the failure, and stops the
 * cluster at the next line, which it confirms with STOPPED.
 */
public class KafkaNodes {
    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        Properties original = System.getProperties();
        for (String line; (line = input.readLine()) != null; ) {
            JsonNode cluster = new ObjectMapper().readTree(line);
            System.setProperties((Properties) original.clone());
            cluster.get("properties").properties().forEach(entry -> System.setProperty(entry.getKey(), entry.getValue().asText()));
            Configuration.setConfiguration(null);
            List<KafkaRaftServer> servers = new ArrayList<>();
            try {
                for (JsonNode node : cluster.get("nodes")) servers.add(format(node));
                CompletableFuture.allOf(servers.stream()
                    .map(server -> CompletableFuture.runAsync(server::startup, task -> new Thread(task).start()))
                    .toArray(CompletableFuture[]::new)).get(120, TimeUnit.SECONDS);
                System.out.println("STARTED");
            } catch (Exception failure) {
                System.out.println(failure.toString().replace('\n', ' '));
            }
            input.readLine();
            List<Thread> stops = new ArrayList<>();
            for (KafkaRaftServer server : servers) stops.add(new Thread(server::shutdown));
            stops.forEach(Thread::start);
            for (Thread stop : stops) stop.join();
            System.out.println("STOPPED");
        }
        Runtime.getRuntime().halt(0);
    }

    private static KafkaRaftServer format(JsonNode node) throws Exception {
        String path = node.get("config").asText();
        List<String> command = new ArrayList<>(List.of("format", "--config", path));
        node.get("format").forEach(argument -> command.add(argument.asText()));
        if (StorageTool.execute(command.toArray(String[]::new), System.err) != 0) throw new IllegalStateException("format failed");
        Properties configs = Utils.loadProps(path);
        // Brokers would wait for controllers that are stopping too.
        configs.put("controlled.shutdown.enable", "false");
        return new KafkaRaftServer(KafkaConfig.fromProps(configs, false), Time.SYSTEM);
    }
}
