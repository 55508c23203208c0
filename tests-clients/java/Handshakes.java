import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Properties;
import javax.net.ssl.SSLSocket;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

/**
 * Tries each properties file with Kafka's TLS set-up, and prints one line for it: Handshakes FILE...
 *
 * <p>The line is "unusable" if the stores do not load, and "loaded" for a file without a "port".
 * Otherwise it is "rejected", or the server's subject and its response to CreateDelegationToken,
 * which names the client's principal, both in Base64.
 */
public class Handshakes {
    private static final byte[] CREATE_TOKEN =
        HexFormat.of().parseHex("00000017" + "0026000300000001ffff00" + "000001ffffffffffffffff00");

    public static void main(String[] files) throws Exception {
        for (String file : files) {
            Properties properties = new Properties();
            try (var reader = Files.newBufferedReader(Path.of(file))) {
                properties.load(reader);
            }
            System.out.println(attempt(properties));
        }
    }

    private static String attempt(Properties properties) throws Exception {
        var config = new AbstractConfig(new ConfigDef().withClientSslSupport(), properties, false);
        var factory = new DefaultSslEngineFactory();
        try {
            factory.configure(config.values());
        } catch (KafkaException error) {
            return "unusable";
        }
        if (!properties.containsKey("port")) return "loaded";
        String host = properties.getProperty("host");
        int port = Integer.parseInt(properties.getProperty("port"));
        List<String> protocols = config.getList("ssl.enabled.protocols");
        try (var plain = new Socket("127.0.0.1", port)) {
            plain.setSoTimeout(120_000);
            plain.setTcpNoDelay(true);
            var socket = (SSLSocket) factory.sslContext().getSocketFactory().createSocket(plain, host, port, true);
            var parameters = socket.getSSLParameters();
            parameters.setProtocols(protocols.toArray(String[]::new));
            parameters.setEndpointIdentificationAlgorithm(config.getString("ssl.endpoint.identification.algorithm"));
            socket.setSSLParameters(parameters);
            return exchange(socket);
        }
    }

    private static String exchange(SSLSocket socket) throws Exception {
        try {
            socket.getOutputStream().write(CREATE_TOKEN);
            var input = new DataInputStream(socket.getInputStream());
            byte[] response = input.readNBytes(input.readInt());
            byte[] subject = socket.getSession().getPeerPrincipal().getName().getBytes(StandardCharsets.UTF_8);
            return Base64.getEncoder().encodeToString(subject) + " " + Base64.getEncoder().encodeToString(response);
        } catch (java.net.SocketTimeoutException error) {
            throw error;
        } catch (IOException error) {
            return "rejected";
        }
    }
}
