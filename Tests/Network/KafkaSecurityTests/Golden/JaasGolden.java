package org.apache.kafka.common.security;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.URIParameter;
import java.util.*;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;

/**
 * Writes jaas.jsonl: seeded random JAAS files and sasl.jaas.config values, each with the modules
 * that Java's ConfigFile (entry A) or Kafka's JaasConfig reads, or null if it is rejected.
 * Needs kafka-clients and Jackson on the class path.
 */
public class JaasGolden {
    static final Random RANDOM = new Random(42);
    static final String[] NOISE = {
        "/* c */", "/*", "*/", "// c\n", "/ c\n", "#", "\n", "\r", "\t", "\"", "'", "\\", ";", "=", "{", "}",
        ",", "1", "-", ".", "1.2.3", "*", "$", "_", "@", "\u0085", "\u00a0", "\u00e9", "\u0301", " ", "x", "/*\n*/"
    };
    static final String[] VALUES = {
        "b", "true", "a.b-c_1", "$x", "*", "a*", "12", "-x", "a@b", "/etc/k", "\u9ce5", "\"\"", "\"a b\"", "'a b'",
        "\"a'b\"", "\"a\\\"b\"", "\"\\t\\n\\q\\\\\"", "\"\\101\\477\\8\\0\"", "\"a;b=c\"", "\"/* x */\"", "\"http://h/p\"",
        "\"${dir}\"", "\"${dir}${/}x\"", "\"${no}\"", "\"${empty}\"", "\"a${empty}\"", "\"${{x}}y\"", "\"${x\"",
        "\"a\\\nb\"", "\"open\n", "\"\ud83d\udc26\"", "\"p\"", "\"q\"", "\"secret\"", "\"${}\""
    };

    static String pick(String... choices) { return choices[RANDOM.nextInt(choices.length)]; }

    static String module() {
        var text = new StringBuilder(pick("m", "a.b.M$N", "\"q m\"", "m", "m") + " "
            + pick("required", "required", "REQUISITE", "Sufficient", "optional", "\"required\""));
        for (int i = RANDOM.nextInt(3); i > 0; i--)
            text.append(pick(" ", "\n  ", " /* z=\"1\" */ ", " // z=\"1\"\n"))
                .append(pick("a", "a", "user_b-1", "\"k k\"", "ssl.x", "'s'")).append(pick("=", " = ")).append(pick(VALUES));
        return text + ";";
    }

    static String damaged(String text) {
        for (int i = RANDOM.nextInt(4) - 1; i > 0; i--) {
            int at = text.offsetByCodePoints(0, RANDOM.nextInt(text.codePointCount(0, text.length()) + 1));
            text = text.substring(0, at) + pick(NOISE) + text.substring(at);
        }
        return text;
    }

    static List<Object> describe(AppConfigurationEntry[] entries) {
        var modules = new ArrayList<Object>();
        for (var entry : entries == null ? new AppConfigurationEntry[0] : entries) {
            var options = new TreeMap<String, Object>();
            entry.getOptions().forEach((name, value) -> { if (name != null) options.put(name, value); });
            modules.add(List.of(entry.getLoginModuleName(), entry.getControlFlag().toString().split(" ")[1], options));
        }
        return modules;
    }

    public static void main(String[] arguments) throws Exception {
        System.setProperty("dir", "/etc");
        System.setProperty("empty", "");
        Path file = Files.createTempFile("jaas", ".conf");
        var lines = new ArrayList<String>();
        for (int i = 0; i < 2000; i++) {
            boolean isFile = i % 2 == 0;
            String text = !isFile ? module() : pick("A", "A", "\"A\"", "'A'") + " {\n" + module()
                + pick("", "", module()) + "};" + pick("", "", "\nB { m required; };", "1 {};", "A {};");
            text = damaged(text);
            List<Object> modules;
            try {
                Files.writeString(file, text);
                Configuration parsed = isFile
                    ? Configuration.getInstance("JavaLoginConfig", new URIParameter(file.toUri()))
                    : new JaasConfig("A", text);
                modules = describe(parsed.getAppConfigurationEntry("A"));
                if (!isFile && modules.size() != 1) modules = null;  // as JaasContext.load does
            } catch (Exception rejected) {
                modules = null;
            }
            lines.add(new ObjectMapper().writeValueAsString(Arrays.asList(isFile ? "file" : "property", text, modules)));
        }
        Files.delete(file);
        Files.write(Path.of(arguments[0]), lines);
    }
}
