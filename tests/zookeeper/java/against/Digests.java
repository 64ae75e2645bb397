import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Base64;

/** Prints the hash of its first argument by each of the algorithms that follow. */
public class Digests {
    public static void main(String[] args) throws Exception {
        for (int at = 1; at < args.length; at++) {
            byte[] hash = MessageDigest.getInstance(args[at]).digest(args[0].getBytes(StandardCharsets.UTF_8));
            System.out.println(Base64.getEncoder().encodeToString(hash));
        }
    }
}
