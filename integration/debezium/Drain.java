import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;

/**
 * Runs Debezium's embedded engine once for each line of its input, in one JVM. A line has properties, separated by spaces. The engine
 * ends after `events` events, and a line of output then has the processor time and the time since the first one, in nanoseconds.
 * `output` is none for Connect's objects, json for their text, or print to print that text.
 */
public final class Drain {
    private final CountDownLatch done = new CountDownLatch(1);
    private final long events;
    private long count;
    private long cpu;
    private long wall;

    private Drain(long events) {
        this.events = events;
    }

    public static void main(String[] arguments) throws Exception {
        var lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            Properties properties = new Properties();
            properties.put("name", "drain");
            properties.put("connector.class", "io.debezium.connector.postgresql.PostgresConnector");
            properties.put("plugin.name", "pgoutput");
            properties.put("offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore");
            properties.put("converter.schemas.enable", "false");
            properties.put("tombstones.on.delete", "false");
            properties.put("record.processing.threads", "1");
            for (String word : line.split(" ")) {
                String[] property = word.split("=", 2);
                properties.put(property[0], property[1]);
            }
            new Drain(Long.parseLong(properties.getProperty("events"))).run(properties);
        }
        System.exit(0);
    }

    private void run(Properties properties) throws Exception {
        String output = properties.getProperty("output");
        Consumer<String> show = output.equals("print") ? System.out::println : text -> {};
        try (DebeziumEngine<?> engine = output.equals("none")
                ? DebeziumEngine.create(Connect.class).using(properties).using(this::ended).notifying(event -> took()).build()
                : DebeziumEngine.create(Json.class).using(properties).using(this::ended).notifying(event -> {
                    show.accept(event.value());
                    took();
                }).build()) {
            new Thread(engine).start();
            done.await();
        }
        System.out.println(cpu + " " + wall);
    }

    private void ended(boolean success, String message, Throwable cause) {
        if (done.getCount() > 0) {
            System.err.println("the engine has ended early: " + message + " " + cause);
            Runtime.getRuntime().halt(1);
        }
    }

    private void took() {
        count++;
        if (count == 1 || count == events) {
            cpu = ((com.sun.management.OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean()).getProcessCpuTime() - cpu;
            wall = System.nanoTime() - wall;
        }
        if (count == events) {
            done.countDown();
        }
    }
}
