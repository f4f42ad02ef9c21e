import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.functions.*;
import io.holdfast.time.*;
import java.time.*;

/** Groups each user's clicks into sessions that end after 30 minutes without a click. */
public class Sessions {
    static final Duration GAP = Duration.ofMinutes(30);

    record Click(String user, Instant at) {}

    static void describe(String user, TimeWindow window, Iterable<Long> count, Collector<String> out) {
        var first = Instant.ofEpochMilli(window.getStart()).atZone(ZoneOffset.UTC);
        var last = Instant.ofEpochMilli(window.getEnd()).atZone(ZoneOffset.UTC).minus(GAP);
        out.collect("%s from %tR to %tR, clicks: %d".formatted(user, first, last, count.iterator().next()));
    }

    public static void main(String[] args) throws Exception {
        var env = StreamExecutionEnvironment.getExecutionEnvironment();
        var source = FileSource.of("clicks.csv", Formats.csv(), Click.class).setEventTime("at");
        env.fromSource(source, WatermarkStrategy.noWatermarks(), "clicks").uid("clicks")
                .keyBy(Click::user)
                .window(EventTimeSessionWindows.withGap(GAP))
                .aggregate(Aggregation.count(), Sessions::describe).uid("sessions")
                .print();
        env.execute("sessions");
    }
}
