package io.holdfast;

import static org.junit.jupiter.api.Assertions.*;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compiles the Java examples of the manual, as members of one class. */
class PagesTest {
    private static final Pattern EXAMPLE = Pattern.compile("(?ms)^```java\n(.*?)^```");
    private static final String PRELUDE = """
            import io.holdfast.*; import io.holdfast.functions.*; import io.holdfast.state.*; import io.holdfast.time.*;
            import java.sql.SQLException; import java.time.Duration; import java.util.List; import java.util.concurrent.*;
            import io.holdfast.connectors.*; import io.holdfast.kafka.*; import io.holdfast.types.*; import io.holdfast.metrics.*;
            import static org.junit.jupiter.api.Assertions.assertEquals;
            record User(long id, String name) {}
            record Total() {}
            record Alert() {}
            record Ticket() {}
            record Listing(List<Ticket> tickets, String token) {}
            interface Helpdesk { Listing list(String cursor, int limit); }
            interface Pager { void post(String idempotencyKey, List<Alert> alerts); }
            interface Crm { CompletableFuture<User> find(long id); }
            record Event(long at) {}
            record Order(String number, String item, long count, long customer) {}
            record Payment(String number) {}
            class Examples {
            """;

    @Test
    void examplesCompile(@TempDir Path dir) throws Exception {
        StringBuilder source = new StringBuilder(PRELUDE);
        for (String page : List.of("guides/state.md", "guides/time.md", "guides/failed-records.md", "guides/files.md", "guides/formats.md",
                "guides/postgres.md", "guides/postgres-source.md", "guides/own-connectors.md", "reference/connectors.md",
                "guides/observing.md", "guides/testing-jobs.md", "guides/sql-in-programs.md")) {
            List<String> examples = EXAMPLE.matcher(Files.readString(Path.of("../../docs", page))).results().map(m -> m.group(1)).toList();
            assertFalse(examples.isEmpty(), page + " has no Java example");
            examples.forEach(source::append);
        }
        Path file = Files.writeString(dir.resolve("Examples.java"), source + "}");
        assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none", file.toString()), "the errors are above");
    }
}
