import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.*;
import java.util.*;
import org.apache.kafka.common.config.*;
import org.apache.kafka.connect.connector.Connector;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.runtime.*;
import org.apache.kafka.connect.runtime.isolation.*;
import org.apache.kafka.connect.runtime.rest.entities.*;
import org.apache.kafka.connect.runtime.rest.errors.BadRequestException;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.util.FutureCallback;
import org.apache.maven.artifact.versioning.InvalidVersionSpecificationException;
import org.apache.maven.artifact.versioning.VersionRange;

/** Validates one config, and returns the body of the REST response without its error count. */
final class Validation {
    private final Host host;
    private final Map<String, String> raw, config;
    /** The {@code value} of each key in the response. */
    private final Map<String, ObjectNode> values = new HashMap<>();

    /** @param config the config {@code raw} with its variables resolved */
    Validation(Host host, Map<String, String> raw, Map<String, String> config) {
        this.host = host;
        this.raw = raw;
        this.config = config;
    }

    /** @param connects whether to call the connector's validation, which may open connections */
    JsonNode run(boolean connects) throws Exception {
        VersionRange version = version();
        Connector connector;
        try {
            connector = connector(version);
        } catch (VersionedPluginLoadingException missing) {
            return describe(rejectVersion(missing), null);
        }
        ClassLoader loader = host.plugins.connectorLoader(config.get("connector.class"), version);
        try (LoaderSwap swap = host.plugins.withClassLoader(loader)) {
            return describe(connects ? validateAll() : validateKeys(connector), connector);
        }
    }

    private JsonNode describe(ConfigInfos result, Connector connector) {
        JsonNode body = WorkerChannel.JSON.valueToTree(result);
        body.get("configs").forEach(entry -> complete((ObjectNode) entry));
        if (connector instanceof SourceConnector source) checkExactlyOnce(source);
        explainAbsentClasses(body);
        hideSecrets();
        return body;
    }

    /** Apache Kafka reports this too, but fails with a NullPointerException the second time. */
    private ConfigInfos rejectVersion(VersionedPluginLoadingException missing) {
        String name = config.get("connector.class");
        ConfigDef keys = ConnectorConfig.enrichedConfigDef(host.plugins, name);
        Map<String, ConfigValue> found = keys.validateAll(config);
        for (String key : List.of("connector.class", ConnectorConfig.CONNECTOR_VERSION)) {
            found.get(key).addErrorMessage(missing.getMessage());
        }
        return AbstractHerder.generateResult(
            name, keys.configKeys(), List.copyOf(found.values()), List.copyOf(keys.groups()));
    }

    /** Returns the versions of the connector that the config allows, or null for the latest. */
    private VersionRange version() {
        String key = ConnectorConfig.CONNECTOR_VERSION;
        try {
            return PluginUtils.connectorVersionRequirement(config.get(key));
        } catch (InvalidVersionSpecificationException error) {
            throw new BadRequestException("Invalid value " + config.get(key) + " for " + key
                + ": expected a version, or a range such as [1.0,2.0)");
        }
    }

    private Connector connector(VersionRange version) {
        String name = config.get("connector.class");
        try {
            host.plugins.pluginClass(name);
        } catch (ClassNotFoundException error) {
            throw new BadRequestException("No Java plugin has the class " + name + ". Put its jars "
                + "into a directory in plugin.path and restart the worker. If they are there, the "
                + "worker's log has the reason; plugin.discovery=service_load skips old plugins");
        }
        try {
            return host.plugins.newConnector(name, version);
        } catch (VersionedPluginLoadingException missing) {
            throw missing;
        } catch (ConnectException error) {
            throw new BadRequestException("The Java connector " + name + " cannot be loaded. Check "
                + "that its directory in plugin.path has all of its jars", error);
        }
    }

    private ConfigInfos validateAll() throws Exception {
        var result = new FutureCallback<ConfigInfos>();
        host.herder.validateConnectorConfig(raw, result, false);
        return result.get();
    }

    /** Checks each value against its definition. */
    private ConfigInfos validateKeys(Connector connector) {
        ConfigDef common = connector instanceof SourceConnector
            ? SourceConnectorConfig.enrichedConfigDef(host.plugins, config, host.worker.config())
            : SinkConnectorConfig.enrichedConfigDef(host.plugins, config, host.worker.config());
        Map<String, ConfigDef.ConfigKey> keys = new LinkedHashMap<>();
        Map<String, ConfigValue> found = new LinkedHashMap<>();
        Set<String> groups = new LinkedHashSet<>();
        for (ConfigDef definition : List.of(
                ConnectorConfig.enrich(host.plugins, common, config, false), connector.config())) {
            keys.putAll(definition.configKeys());
            found.putAll(definition.validateAll(config));
            groups.addAll(definition.groups());
        }
        if (!(connector instanceof SourceConnector)) SinkConnectorConfig.validate(config, found);
        config.forEach((key, value) -> {
            if (value != null) return;
            found.computeIfAbsent(key, ConfigValue::new)
                .addErrorMessage("Null value can not be supplied as the configuration value.");
        });
        return AbstractHerder.generateResult(
            config.get("connector.class"), keys, List.copyOf(found.values()), List.copyOf(groups));
    }

    /** Adds the value that a connector has omitted for one of its keys, which forms need. */
    private void complete(ObjectNode entry) {
        if (!entry.hasNonNull("value")) {
            ObjectNode value = entry.putObject("value");
            value.put("name", entry.get("definition").get("name").asText());
            value.putNull("value").put("visible", true).putArray("recommended_values");
            value.putArray("errors");
        }
        values.put(entry.get("value").get("name").asText(), (ObjectNode) entry.get("value"));
    }

    /** The checks of Apache Kafka's distributed worker, which its standalone herder lacks. */
    private void checkExactlyOnce(SourceConnector source) {
        boolean isEnabled = host.worker.config().exactlyOnceSourceEnabled();
        String support = "exactly.once.support", boundary = "transaction.boundary";
        if ("required".equalsIgnoreCase(config.get(support))) {
            if (!isEnabled) {
                reject(support, "This worker does not have exactly-once source support enabled: set "
                    + "exactly.once.source.support=enabled in the config of every worker");
            } else if (source.exactlyOnceSupport(config) != ExactlyOnceSupport.SUPPORTED) {
                reject(support, "The connector does not declare exactly-once delivery for this "
                    + "configuration. If its documentation promises it, set " + support + "=requested");
            }
        }
        if (isEnabled && "connector".equalsIgnoreCase(config.get(boundary))
            && source.canDefineTransactionBoundaries(config) != ConnectorTransactionBoundaries.SUPPORTED) {
            reject(boundary, "The connector does not define its own transaction boundaries; use "
                + "poll or interval");
        }
    }

    /** Replaces Apache Kafka's errors, which have no remedy and omit the worker's defaults. */
    private void explainAbsentClasses(JsonNode body) {
        host.classes.errors(config).forEach((key, error) -> {
            if (!values.containsKey(key)) throw new BadRequestException(error);
            values.get(key).putArray("errors").add(error);
        });
        for (JsonNode entry : body.get("configs")) {
            String key = entry.get("value").get("name").asText();
            String actual = host.classes.absentDefaults.get(key);
            if (actual == null) continue;
            if (entry.get("definition") instanceof ObjectNode shown) shown.put("default_value", actual);
            if (config.get(key) == null) values.get(key).put("value", actual);
        }
    }

    private void reject(String key, String error) {
        ((ArrayNode) values.get(key).get("errors")).add(error);
    }

    private void hideSecrets() {
        values.forEach((key, value) -> {
            if (!Objects.equals(raw.get(key), config.get(key))) value.put("value", raw.get(key));
            ArrayNode errors = (ArrayNode) value.get("errors");
            for (int i = 0; i < errors.size(); i++) {
                errors.set(i, Run.hide(errors.get(i).asText(), raw, config));
            }
        });
    }
}
