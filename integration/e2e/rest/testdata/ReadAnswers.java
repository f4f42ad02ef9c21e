import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import org.apache.flink.runtime.rest.util.RestMapperUtils;

/** Reads lines of a class of Flink and a URL, and decodes each answer into its class, allowing no unknown field. */
public class ReadAnswers {
    public static void main(String[] args) throws Exception {
        var lines = new BufferedReader(new InputStreamReader(System.in));
        int failed = 0;
        for (String line; (line = lines.readLine()) != null; ) {
            String[] words = line.split(" ");
            try (var body = URI.create(words[1]).toURL().openStream()) {
                RestMapperUtils.getStrictObjectMapper().readValue(body, Class.forName("org.apache.flink.runtime." + words[0]));
                System.out.println("ok " + line);
            } catch (Exception e) {
                System.out.println("FAILED " + line + ": " + e);
                failed++;
            }
        }
        System.exit(failed == 0 ? 0 : 1);
    }
}
