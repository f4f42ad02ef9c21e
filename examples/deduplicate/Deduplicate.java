import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.time.*;
import java.time.*;

/** Drops events whose id was seen in the 24 hours before them. */
public class Deduplicate {
    record Event(String id, String action, Instant at) {}

    public static void main(String[] args) throws Exception {
        var env = StreamExecutionEnvironment.getExecutionEnvironment();
        var source = FileSource.of("events.csv", Formats.csv(), Event.class).setEventTime("at");
        env.fromSource(source, WatermarkStrategy.noWatermarks(), "events").uid("events")
                .keyBy(Event::id)
                .distinct(Duration.ofHours(24)).uid("unique")
                .map(event -> event.id() + ": " + event.action())
                .print();
        env.execute("deduplicate");
    }
}
