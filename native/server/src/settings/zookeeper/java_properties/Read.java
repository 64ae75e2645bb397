// Prints the entries of the files 0, 1, ... in a folder, one line per file, in hexadecimal.
import java.io.FileInputStream;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Properties;

class Read {
    static String hex(Object text) {
        return HexFormat.of().formatHex(text.toString().trim().getBytes(StandardCharsets.UTF_8));
    }

    public static void main(String[] args) throws Exception {
        for (int number = 0; number < Integer.parseInt(args[1]); number++) {
            var line = new StringBuilder();
            try (var file = new FileInputStream(args[0] + "/" + number)) {
                new Properties() {
                    @Override
                    public Object put(Object key, Object value) {
                        return hex(key).isEmpty() ? null : line.append(hex(key) + "=" + hex(value) + " ");
                    }
                }.load(file);
                System.out.println(line);
            } catch (IllegalArgumentException invalid) {
                System.out.println("invalid");
            }
        }
    }
}
