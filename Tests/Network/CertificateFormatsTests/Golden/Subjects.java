import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Random;
import javax.security.auth.x500.X500Principal;

/**
 * Prints seeded random names in DER, each with its RFC 2253 form in UTF-8, both in hexadecimal.
 * subjects.txt is the output of Java 25: java Subjects.java > subjects.txt
 */
public class Subjects {
    private static final HexFormat HEX = HexFormat.of();
    private static final String[] TYPES = {
        "550403", "550403", "550406", "550407", "550408", "550409", "55040a", "55040b", "550405", "55040c",
        "0992268993f22c640119", "0992268993f22c640101", "2a864886f70d010901", "883703"};
    // UTF8, Numeric, Printable, T61, IA5, Visible, General, Universal and BMP strings.
    private static final int[] TAGS = {0x0c, 0x12, 0x13, 0x14, 0x16, 0x1a, 0x1b, 0x1c, 0x1e};
    private static final int[] CHARACTERS = "abZ09_  ,=+<>#;\"\\\r\n\0\u00e9\u0301\u71d5\ud83d\udc26".codePoints().toArray();

    public static void main(String[] arguments) throws Exception {
        Random random = new Random(42);
        for (int count = 0; count < 300; count++) {
            var name = new ByteArrayOutputStream();
            for (int parts = 1 + random.nextInt(2); parts > 0; parts--) {
                var attributes = new ByteArrayOutputStream();
                attributes.write(attribute(random));
                if (random.nextInt(8) == 0) attributes.write(attribute(random));
                name.write(encode(0x31, attributes.toByteArray()));
            }
            byte[] der = encode(0x30, name.toByteArray());
            System.out.println(HEX.formatHex(der) + " " + format(der));
        }
    }

    private static String format(byte[] der) {
        try {
            return HEX.formatHex(new X500Principal(der).getName().getBytes(StandardCharsets.UTF_8));
        } catch (IllegalArgumentException error) {
            return "rejected";
        }
    }

    private static byte[] attribute(Random random) throws Exception {
        var text = new StringBuilder();
        for (int length = random.nextInt(5); length > 0; length--) {
            text.appendCodePoint(CHARACTERS[random.nextInt(CHARACTERS.length)]);
        }
        int tag = TAGS[random.nextInt(TAGS.length)];
        String charset = tag == 0x1e ? "UTF-16BE" : tag == 0x1c ? "UTF-32BE" : tag == 0x0c ? "UTF-8" : "ISO-8859-1";
        var pair = new ByteArrayOutputStream();
        pair.write(encode(0x06, HEX.parseHex(TYPES[random.nextInt(TYPES.length)])));
        pair.write(encode(tag, text.toString().getBytes(charset)));
        return encode(0x30, pair.toByteArray());
    }

    private static byte[] encode(int tag, byte[] content) throws Exception {
        var value = new ByteArrayOutputStream();
        value.write(tag);
        if (content.length > 127) value.write(0x81);
        value.write(content.length);
        value.write(content);
        return value.toByteArray();
    }
}
