import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.ClientUtils;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.NetworkSend;
import org.apache.kafka.common.network.Selector;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.DescribeAclsRequest;
import org.apache.kafka.common.requests.DescribeAclsResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerToken;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerTokenCallback;
import org.apache.kafka.common.utils.LogContext;
import org.apache.kafka.common.utils.Time;

/**
 * Reads a JSON array of tasks from each line, and prints an array of their results. A task with `port` connects
 * once with its `configs` and sends DescribeAcls; the result is the response's error, or REJECTED if the connection
 * closes first. A task with `store` writes a key store or a trust store.
 */
public class Authentications {
    private static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] arguments) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(8, task -> {
            Thread thread = new Thread(task);
            thread.setDaemon(true);
            return thread;
        });
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            List<Callable<String>> tasks = new ArrayList<>();
            for (JsonNode task : JSON.readTree(line)) tasks.add(() -> task.has("store") ? store(task) : connect(task));
            List<String> results = new ArrayList<>();
            for (var result : threads.invokeAll(tasks)) results.add(result.get());
            System.out.println(JSON.writeValueAsString(results));
        }
    }

    /** Copies the key of the PKCS12 file `key`, or else the PEM file `certificate`, into a new store. */
    private static String store(JsonNode task) throws Exception {
        Path path = Path.of(task.get("store").asText());
        char[] password = task.get("password").asText().toCharArray();
        KeyStore store = KeyStore.getInstance(path.toString().endsWith(".jks") ? "JKS" : "PKCS12");
        store.load(null, null);
        if (task.has("key")) {
            char[] old = "sesame".toCharArray();
            KeyStore source = KeyStore.getInstance(Path.of(task.get("key").asText()).toFile(), old);
            String alias = source.aliases().nextElement();
            store.setKeyEntry("key", source.getKey(alias, old), password, source.getCertificateChain(alias));
        } else {
            try (var pem = Files.newInputStream(Path.of(task.get("certificate").asText()))) {
                store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(pem));
            }
        }
        Files.createDirectories(path.getParent());
        try (OutputStream output = Files.newOutputStream(path)) {
            store.store(output, password);
        }
        return "WRITTEN";
    }

    private static String connect(JsonNode task) throws Exception {
        Map<String, Object> configs = new HashMap<>(Map.of("bootstrap.servers", "localhost:1"));
        task.get("configs").properties().forEach(entry -> configs.put(entry.getKey(), entry.getValue().asText()));
        LogContext log = new LogContext();
        var channels = ClientUtils.createChannelBuilder(new AdminClientConfig(configs), Time.SYSTEM, log);
        try (Metrics metrics = new Metrics(); Selector selector = new Selector(-1, metrics, Time.SYSTEM, "test", channels, log)) {
            selector.connect("0", new InetSocketAddress("localhost", task.get("port").asInt()), -1, -1);
            RequestHeader header = new RequestHeader(ApiKeys.DESCRIBE_ACLS, (short) 2, "test", 1);
            boolean isSent = false;
            for (long deadline = System.currentTimeMillis() + 60_000; System.currentTimeMillis() < deadline; ) {
                selector.poll(100);
                for (var receive : selector.completedReceives()) {
                    return ((DescribeAclsResponse) AbstractResponse.parseResponse(receive.payload(), header)).error().error().name();
                }
                if (selector.disconnected().containsKey("0")) {
                    return selector.disconnected().get("0").state().name().equals("NOT_CONNECTED") ? "NOT_LISTENING" : "REJECTED";
                }
                if (!isSent && selector.isChannelReady("0")) {
                    var request = new DescribeAclsRequest.Builder(AclBindingFilter.ANY).build(header.apiVersion());
                    selector.send(new NetworkSend("0", request.toSend(header)));
                    isSent = true;
                }
            }
            return "NO_RESPONSE";
        }
    }

    /** Presents the JAAS option `token` without validating it. */
    public static class TokenOption implements AuthenticateCallbackHandler {
        private record Token(String value, Set<String> scope, long lifetimeMs, String principalName, Long startTimeMs)
            implements OAuthBearerToken {}

        private String token;

        public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> entries) {
            token = (String) entries.get(0).getOptions().get("token");
        }

        public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
            for (Callback callback : callbacks) {
                if (!(callback instanceof OAuthBearerTokenCallback wanted)) throw new UnsupportedCallbackException(callback);
                long now = System.currentTimeMillis();
                wanted.token(new Token(token, Set.of(), now + 3_600_000, "client", now));
            }
        }

        public void close() {}
    }
}
