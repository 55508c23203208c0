import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/**
 * Prints random pairs of Avro schemas with the verdict of Avro's Java library, as lines of
 * [compatible, reader, writer]. Usage: java -cp AVRO_AND_JACKSON AvroPairs.java SEED COUNT
 *
 * <p>avro-pairs.jsonl is the output of Avro 1.12.1 for the seed 1 and 400 pairs.
 */
public class AvroPairs {
  static final ObjectMapper JSON = new ObjectMapper();
  static final String[] PRIMITIVES = {
    "null", "boolean", "int", "long", "float", "double", "bytes", "string"
  };

  /** Both schemas of a pair draw the same numbers from `shared`, and deviate now and then. */
  final Random shared;
  final Random own;
  final int deviations;
  final List<String> defined = new ArrayList<>();

  AvroPairs(long seed, Random own, int deviations) {
    this.shared = new Random(seed);
    this.own = own;
    this.deviations = deviations;
  }

  int pick(int bound) {
    int value = shared.nextInt(1 << 20) % bound;
    return own.nextInt(100) < deviations ? own.nextInt(bound) : value;
  }

  /** Generates a type from a seed of its own, so that a deviation does not affect its siblings. */
  JsonNode child(int depth) {
    AvroPairs child = new AvroPairs(shared.nextLong(), own, deviations);
    child.defined.addAll(defined);
    JsonNode type = child.type(depth + 1);
    defined.clear();
    defined.addAll(child.defined);
    return type;
  }

  JsonNode type(int depth) {
    int kind = depth == 0 ? 5 + pick(7) : pick(depth > 3 ? 5 : 12);
    ObjectNode node = JSON.createObjectNode();
    switch (kind) {
      case 3:
        if (defined.isEmpty()) return JSON.valueToTree("int");
        return JSON.valueToTree(defined.get(pick(defined.size())));
      case 4:
        if (pick(3) == 0) return named(node, "fixed").put("size", 1 + pick(2));
        ArrayNode symbols = named(node, "enum").putArray("symbols").add("A");
        for (String symbol : List.of("B", "C")) if (pick(2) == 0) symbols.add(symbol);
        return pick(3) == 0 ? node.put("default", "A") : node;
      case 5:
        boolean isMap = pick(2) == 0;
        node.put("type", isMap ? "map" : "array");
        return node.set(isMap ? "values" : "items", child(depth));
      case 6:
      case 7:
        ArrayNode union = JSON.createArrayNode();
        for (int count = 1 + pick(3); count > 0; count--) union.add(child(depth));
        return union;
      default:
        return kind < 3 ? JSON.valueToTree(PRIMITIVES[pick(8)]) : record(node, depth);
    }
  }

  String name() {
    return (pick(3) == 0 ? "b." : "a.") + "N" + pick(6);
  }

  ObjectNode named(ObjectNode node, String type) {
    String name = name();
    String alias = name();
    defined.add(name);
    node.put("type", type).put("name", name);
    if (pick(4) == 0) node.putArray("aliases").add(alias);
    return node;
  }

  JsonNode record(ObjectNode node, int depth) {
    ArrayNode fields = named(node, pick(12) == 0 ? "error" : "record").putArray("fields");
    for (int index = 0; index < 4; index++) {
      int known = defined.size();
      ObjectNode field = JSON.createObjectNode().put("name", (pick(8) == 0 ? "g" : "f") + index);
      field.set("type", child(depth));
      String alias = (pick(2) == 0 ? "g" : "f") + (pick(8) == 0 ? 0 : index);
      if (pick(8) == 0) field.putArray("aliases").add(alias);
      JsonNode value = defaultOf(field.get("type"));
      if (pick(2) == 0 && value != null) field.set("default", value);
      if (pick(2) == 0) fields.add(field);
      else defined.subList(known, defined.size()).clear();
    }
    return node;
  }

  static JsonNode defaultOf(JsonNode type) {
    if (type.isArray()) return defaultOf(type.get(0));
    return switch (type.isObject() ? type.get("type").asText() : type.asText()) {
      case "null" -> JSON.nullNode();
      case "boolean" -> JSON.valueToTree(true);
      case "int", "long", "float", "double" -> JSON.valueToTree(1);
      case "bytes", "string", "enum", "fixed" -> JSON.valueToTree("A");
      case "array" -> JSON.createArrayNode();
      case "map" -> JSON.createObjectNode();
      default -> null;
    };
  }

  /** Returns the schema that results from storing its text in a registry. */
  static Schema stored(JsonNode json) {
    return new Schema.Parser().parse(new Schema.Parser().parse(json.toString()).toString());
  }

  public static void main(String[] arguments) {
    Random random = new Random(Long.parseLong(arguments[0]));
    for (int count = Integer.parseInt(arguments[1]); count > 0; ) {
      long seed = random.nextLong();
      int deviations = 2 + random.nextInt(8);
      JsonNode reader = new AvroPairs(seed, random, deviations).type(0);
      JsonNode writer = new AvroPairs(seed, random, deviations).type(0);
      if (reader.equals(writer)) continue;
      Schema read;
      Schema written;
      try {
        read = stored(reader);
        written = stored(writer);
      } catch (RuntimeException invalid) {
        continue;
      }
      boolean isCompatible;
      try {
        isCompatible =
            SchemaCompatibility.checkReaderWriterCompatibility(read, written)
                .getResult()
                .getIncompatibilities()
                .isEmpty();
      } catch (RuntimeException ambiguous) {
        // Confluent's registry rejects a schema for which the check throws.
        isCompatible = false;
      }
      System.out.println(JSON.createArrayNode().add(isCompatible).add(reader).add(writer));
      count--;
    }
  }
}
