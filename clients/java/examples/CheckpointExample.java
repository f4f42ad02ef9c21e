import io.holdfast.CheckpointingMode;
import io.holdfast.StreamExecutionEnvironment;
import io.holdfast.functions.*;
import io.holdfast.kafka.*;
import io.holdfast.state.ValueState;
import io.holdfast.state.ValueStateDescriptor;
import io.holdfast.types.*;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Map;
import java.util.Properties;

/**
 * Numbers the records of a topic. Kill the program, write more records and start it again: the numbers continue. With the argument
 * {@code --checkpoints} it also reads the records that arrived in between.
 *
 * <p>The system properties {@code brokers}, {@code topic} and {@code group} say where to read.
 */
public final class CheckpointExample {
    private static final String NAME = "CheckpointExample";

    private CheckpointExample() {}

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        if (args.length > 0 && args[0].equals("--checkpoints")) {
            env.enableCheckpointing(1000, CheckpointingMode.EXACTLY_ONCE);
        }
        // All records get the same key, so they share one number.
        env.addSource(newRecords()).keyBy(text -> 1).flatMap(new Numbering()).print();
        env.execute(NAME);
    }

    /** Starts at the end of the topic, and commits no offsets by itself. Only a checkpoint can therefore remember a position. */
    private static KafkaSource<String> newRecords() {
        Properties consumer = new Properties();
        consumer.putAll(Map.of(
                "bootstrap.servers", System.getProperty("brokers", "localhost:9092"),
                "group.id", System.getProperty("group", "holdfast-checkpointer"),
                "auto.offset.reset", "latest",
                "enable.auto.commit", "false"));
        return new KafkaSource<>(System.getProperty("topic", "input-topic"), new SimpleStringSchema(), consumer);
    }

    /** Emits each record with the time and its number. */
    private static final class Numbering extends RichFlatMapFunction<String, String> {
        private transient ValueState<Integer> last;

        @Override
        public void open(Configuration unused) {
            last = getRuntimeContext().getState(new ValueStateDescriptor<>(NAME, TypeInformation.of(Integer.class), 0));
        }

        @Override
        public void flatMap(String text, Collector<String> out) throws Exception {
            int number = last.value() + 1;
            last.update(number);
            out.collect(DateTimeFormatter.ISO_LOCAL_DATE_TIME.format(LocalDateTime.now()) + ": (" + text + "," + number + ")");
        }
    }
}
