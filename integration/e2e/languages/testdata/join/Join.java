import io.holdfast.*;
import io.holdfast.kafka.*;
import io.holdfast.time.*;

/** The job of joins_test.go. */
public class Join {
    static final String KAFKA = System.getenv("KAFKA");

    static KeyedStream<String, String> read(StreamExecutionEnvironment env, String uid, String topic) {
        KafkaSource<String> source = KafkaSource.<String>builder().setBootstrapServers(KAFKA).setTopics(topic)
                .setValueOnlyDeserializer(new SimpleStringSchema()).build();
        return env.fromSource(source, WatermarkStrategy.noWatermarks(), uid).uid(uid).keyBy(record -> record.split("=")[0]);
    }

    public static void main(String[] args) throws Exception {
        var env = StreamExecutionEnvironment.getExecutionEnvironment();
        var join = read(env, "orders", System.getenv("ORDERS")).joinTable(read(env, "rows", System.getenv("ROWS")));
        if (!Boolean.parseBoolean(System.getenv("WAITS"))) {
            join.waitForTable(false);
        }
        var records = KafkaRecordSerializationSchema.<String>builder().setTopic(System.getenv("JOINED"))
                .setValueSerializationSchema(new SimpleStringSchema()).build();
        join.apply((order, row) -> order + " " + row).uid("join")
                .sinkTo(KafkaSink.<String>builder().setBootstrapServers(KAFKA).setRecordSerializer(records).build()).uid("joined");
        env.execute(System.getenv("JOB"));
    }
}
