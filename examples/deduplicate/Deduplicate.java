import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.functions.*;
import io.holdfast.state.*;
import io.holdfast.time.*;
import java.time.Duration;

/** Drops events whose id was seen in the last 24 hours. */
public class Deduplicate {
    record Event(String id, String action) {}

    static class IsFirst extends RichFilterFunction<Event> {
        private transient ValueState<Boolean> seen;

        @Override
        public void open(OpenContext context) {
            var descriptor = new ValueStateDescriptor<>("seen", Boolean.class);
            descriptor.enableTimeToLive(StateTtlConfig.newBuilder(Duration.ofHours(24)).build());
            seen = getRuntimeContext().getState(descriptor);
        }

        @Override
        public boolean filter(Event event) throws Exception {
            if (seen.value() != null) {
                return false;
            }
            seen.update(true);
            return true;
        }
    }

    public static void main(String[] args) throws Exception {
        var env = StreamExecutionEnvironment.getExecutionEnvironment();
        var source = FileSource.of("events.csv", Formats.csv(), Event.class);
        env.fromSource(source, WatermarkStrategy.noWatermarks(), "events").uid("events")
                .keyBy(Event::id)
                .filter(new IsFirst()).uid("first")
                .map(event -> event.id() + ": " + event.action())
                .print();
        env.execute("deduplicate");
    }
}
