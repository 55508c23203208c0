import java.io.ByteArrayInputStream;
import java.security.KeyStore;
import java.security.cert.*;
import java.util.*;
import javax.net.ssl.*;
import sun.security.util.HostnameChecker;

/** Adds the verdicts of Java's trust manager and host name check to the lines of record_chains.py. */
public class Verdicts {
    public static void main(String[] arguments) throws Exception {
        for (String line : new String(System.in.readAllBytes()).split("\n")) {
            String[] fields = line.split("\\|", 3);
            var path = new ArrayList<X509Certificate>();
            for (String text : fields[2].split("\\|")) {
                var bytes = new ByteArrayInputStream(Base64.getDecoder().decode(text));
                path.add((X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(bytes));
            }
            var store = KeyStore.getInstance("PKCS12");
            store.load(null, null);
            store.setCertificateEntry("anchor", path.remove(path.size() - 1));
            var factory = TrustManagerFactory.getInstance("PKIX");
            factory.init(store);
            var manager = (X509TrustManager) factory.getTrustManagers()[0];
            var chain = path.toArray(new X509Certificate[0]);
            boolean client = false, server = false;
            try {
                manager.checkClientTrusted(chain, "EC");
                client = true;
                manager.checkServerTrusted(chain, "UNKNOWN");
                HostnameChecker.getInstance(HostnameChecker.TYPE_TLS).match(fields[1], chain[0]);
                server = true;
            } catch (CertificateException | RuntimeException rejection) {
                System.err.println(fields[0] + ": " + rejection.getMessage());
            }
            System.out.println(String.join("|", fields[0], fields[1], "" + server, "" + client, fields[2]));
        }
    }
}
