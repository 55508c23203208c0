import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator;
import org.jose4j.base64url.Base64Url;
import org.jose4j.jwa.AlgorithmFactoryFactory;
import org.jose4j.jca.ProviderContext;
import org.jose4j.jwk.*;
import org.jose4j.keys.EllipticCurves;

/**
 * Writes tokens.jsonl. The first line has the time and a key set. Each further line has a token and
 * the user that Kafka's BrokerJwtValidator reads from it (null if it is rejected) in two
 * configurations: with an expected issuer and audience, and without them but with the user in `name`.
 * Needs kafka-clients, jose4j and Jackson on the class path.
 */
public class TokenGolden {
    static final Random RANDOM = new Random(42);
    static final long NOW = System.currentTimeMillis() / 1000;
    static final Map<String, JsonWebKey> KEYS = new LinkedHashMap<>();
    static final String[] ODD = {
        "null", "true", "7", "-1", "1.5", "\"\"", "\" \"", "\" bob \"", "\"\u00e9\"", "[]", "{}", "[\"kafka\"]", "[\"a\",\"a \"]",
        "[\"kafka\",1]", "[null,\"kafka\"]", "[\"a\",\"\"]", "\"kafka\"", "\"provider\"", "[\"provider\"]", "\"Kafka\"",
        "\"" + (NOW + 9000) + "\"", "" + (NOW + 9000), "" + (NOW - 9000), (NOW + 9000) + ".5", "" + (NOW + 99000),
        "" + (NOW + 500), "" + (NOW - 500), "4e9", "1e30", "9223372036854775807", "0"
    };

    static String pick(String... choices) { return choices[RANDOM.nextInt(choices.length)]; }

    static JsonWebKey add(String id, JsonWebKey key) {
        key.setKeyId(id);
        KEYS.put(id, key);
        return key;
    }

    static String claims(int changes) {
        var claims = new LinkedHashMap<>(Map.of("iss", "\"provider\""));
        claims.put("aud", "\"kafka\"");
        claims.put("sub", "\"alice\"");
        claims.put("name", "\"Alice\"");
        claims.put("iat", "" + (NOW - 600));
        claims.put("exp", "" + (NOW + 20000));
        for (; changes > 0; changes--) {
            String name = pick("iss", "aud", "sub", "name", "iat", "exp", "nbf", "jti", "scope", "other");
            if (RANDOM.nextInt(8) == 0) claims.remove(name); else claims.put(name, pick(ODD));
        }
        var members = new StringJoiner(",", "{", "}");
        claims.forEach((name, value) -> members.add("\"" + name + "\":" + value));
        return members.toString();
    }

    static String sign(String keyID, String algorithm, String header, String claims) throws Exception {
        String text = Base64Url.encodeUtf8ByteRepresentation(header) + "." + Base64Url.encodeUtf8ByteRepresentation(claims);
        var signer = AlgorithmFactoryFactory.getInstance().getJwsAlgorithmFactory().getAlgorithm(algorithm);
        JsonWebKey key = KEYS.get(keyID);
        var secret = key instanceof PublicJsonWebKey pair ? pair.getPrivateKey() : key.getKey();
        return text + "." + Base64Url.encode(signer.sign(signer.prepareForSign(secret, new ProviderContext()), text.getBytes()));
    }

    static String header(String algorithm, String keyID, String more) {
        return "{\"alg\":\"" + algorithm + "\",\"kid\":\"" + keyID + "\"" + more + "}";
    }

    static List<String> tokens() throws Exception {
        var tokens = new ArrayList<String>();
        String[] cases = {
            "rsa RS256", "rsa RS384", "rsa RS512", "rsa PS256", "rsa PS384", "rsa PS512", "bound RS256", "bound PS256",
            "small RS256", "enc RS256", "ops RS256", "p256 ES256", "p384 ES384", "p521 ES512", "ed EdDSA", "h HS256", "h HS512"
        };
        for (String line : cases) {
            String id = line.split(" ")[0], algorithm = line.split(" ")[1];
            String valid = sign(id, algorithm, header(algorithm, id, ""), claims(0));
            tokens.add(valid);
            tokens.add(sign(id, algorithm, header(algorithm, "unknown", ""), claims(0)));
            tokens.add(valid.replace(valid.split("\\.")[1], Base64Url.encodeUtf8ByteRepresentation(claims(0) + " ")));
        }
        for (String more : List.of(",\"crit\":[\"x\"]", ",\"crit\":[]", ",\"crit\":1", ",\"cty\":\"JWT\"", ",\"cty\":\"json\"",
                ",\"typ\":\"at+jwt\"", ",\"x5t\":\"t\"", ",\"x5t\":\"other\"", ",\"kid\":\"h\""))
            tokens.add(sign("h", "HS256", header("HS256", "h", more), claims(0)));
        for (String algorithm : List.of("none", "hs256", "RS256", ""))
            tokens.add(sign("h", "HS256", header(algorithm, "h", ""), claims(0)));
        for (String more : List.of(",\"sub\":\"admin\"}", ",\"a\":{\"b\":1,\"b\":2}}", ",\"a\":\"\\\":\"}", "}x"))
            tokens.add(sign("h", "HS256", header("HS256", "h", ""), claims(0).replace("}", more)));
        for (int i = 0; i < 700; i++) tokens.add(sign("h", "HS256", header("HS256", "h", ""), claims(1 + i % 2)));
        return tokens;
    }

    static BrokerJwtValidator validator(String url, String... settings) {
        var values = new HashMap<>(Map.of("sasl.oauthbearer.jwks.endpoint.url", url, "sasl.oauthbearer.clock.skew.seconds", "1000"));
        for (String setting : settings) values.put("sasl.oauthbearer." + setting.split("=")[0], setting.split("=")[1]);
        var validator = new BrokerJwtValidator();
        var entry = new AppConfigurationEntry("m", AppConfigurationEntry.LoginModuleControlFlag.REQUIRED, Map.of());
        validator.configure(new ConfigDef().withClientSaslSupport().parse(values), "OAUTHBEARER", List.of(entry));
        return validator;
    }

    public static void main(String[] arguments) throws Exception {
        add("rsa", RsaJwkGenerator.generateJwk(2048));
        add("bound", RsaJwkGenerator.generateJwk(2048)).setAlgorithm("RS256");
        add("small", RsaJwkGenerator.generateJwk(1024));
        add("enc", RsaJwkGenerator.generateJwk(2048)).setUse("enc");
        add("ops", RsaJwkGenerator.generateJwk(2048)).setKeyOps(List.of("encrypt"));
        add("p256", EcJwkGenerator.generateJwk(EllipticCurves.P256));
        add("p384", EcJwkGenerator.generateJwk(EllipticCurves.P384));
        add("p521", EcJwkGenerator.generateJwk(EllipticCurves.P521));
        add("ed", OkpJwkGenerator.generateJwk("Ed25519"));
        add("h", OctJwkGenerator.generateJwk(256));
        String keys = new JsonWebKeySet(new ArrayList<>(KEYS.values())).toJson();
        Path file = Files.writeString(Files.createTempFile("jwks", ".json"), keys);
        String url = "file://" + file;
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
        var validators = List.of(
            validator(url, "expected.issuer=provider", "expected.audience=kafka"),
            validator(url, "allow.unverified.issuer=true", "allow.unverified.audience=true", "sub.claim.name=name"));
        var lines = new ArrayList<>(List.of("[" + NOW + "," + keys + "]"));
        for (String token : tokens()) {
            var row = new ArrayList<>(List.of(token));
            for (var validator : validators) {
                try {
                    row.add(validator.validate(token).principalName());
                } catch (RuntimeException rejected) {
                    row.add(null);
                }
            }
            lines.add(new ObjectMapper().writeValueAsString(row));
        }
        Files.delete(file);
        Files.write(Path.of(arguments[0]), lines);
    }
}
