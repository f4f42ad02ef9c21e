import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.functions.Configuration;
import io.holdfast.kafka.*;
import io.holdfast.time.WatermarkStrategy;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;

/**
 * Runs generated jobs with the Java client. It reads a request from each line of its standard input, and writes a reply when that
 * job has ended. It ends with its input.
 */
public final class Interpreter {
    /** The types of integration/generated/job. */
    public record Job(List<Node> nodes, int parallelism, String backend, String guarantee, String policy, boolean strict, boolean hasty,
            boolean bare, boolean table, int workingCopy, int stateLimit, int keyGroups, int padding) {}

    public record Step(@JsonProperty("do") String action, String source, String value, long time) {}

    public record Request(String name, Job job, String brokers, Map<String, List<Long>> ends, List<Step> steps, String directory,
            boolean readsFiles, Table table) {}

    public record Table(String url, String name, String[] key, @JsonProperty("final") boolean isFinal) {}

    public record TableRow(String node, String key, String tag, long n) {
        static TableRow of(String line) {
            String[] words = line.split(" ");
            return new TableRow(words[0], words[1], words[2], Long.parseLong(words[3]));
        }
    }

    public record Row(String value) {}

    private static final ObjectMapper JSON = new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

    private static KafkaSink<String> sink(Request request, String suffix) {
        var sink = KafkaSink.<String>builder().setBootstrapServers(request.brokers)
                .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder().setTopic(request.name + "-" + suffix)
                        .setValueSerializationSchema(new SimpleStringSchema()).build());
        if (!request.job.bare) {
            sink.setDeliveryGuarantee(DeliveryGuarantee.valueOf(request.job.guarantee.toUpperCase(Locale.ROOT).replace('-', '_')));
        }
        return sink.build();
    }

    private static RecordErrorAction action(Request request, String policy) {
        return switch (policy) {
            case "skip" -> RecordErrorAction.skip();
            case "dead-letter" -> RecordErrorAction.deadLetter(sink(request, "letters"));
            case "retry" -> RecordErrorAction.retry().withBackoff(Duration.ofMillis(5), Duration.ofSeconds(1));
            default -> RecordErrorAction.fail();
        };
    }

    private static SingleOutputStreamOperator<Item> source(StreamExecutionEnvironment env, Request request, Node node) {
        if (request.readsFiles) {
            FileSource<Row> files = FileSource.of(request.directory + "/" + node.id + "-*.jsonl", Formats.json(), Row.class);
            return env.fromSource(files.setEventTime("at"), WatermarkStrategy.noWatermarks(), node.id).uid(node.id)
                    .flatMap((row, out) -> node.decode(row.value, out));
        }
        String topic = request.name + "-" + node.id;
        Map<TopicPartition, Long> ends = new HashMap<>();
        request.ends.get(node.id).forEach(end -> ends.put(new TopicPartition(topic, ends.size()), end));
        var builder = KafkaSource.<Item>builder().setBootstrapServers(request.brokers).setTopics(topic)
                .setDeserializer((record, out) -> node.decode(new String(record.value(), StandardCharsets.UTF_8), out));
        if (request.job.bare) {
            return env.fromSource(builder.build(), WatermarkStrategy.noWatermarks(), node.id).uid(node.id);
        }
        KafkaSource<Item> source = builder.setStartingOffsets(OffsetsInitializer.earliest()).setBounded(OffsetsInitializer.offsets(ends)).build();
        WatermarkStrategy<Item> time = WatermarkStrategy.forBoundedOutOfOrderness(Duration.ofMillis(node.disorder));
        if (request.job.hasty) {
            time = time.withIdleness(Duration.ofMillis(100)).withQuietTime(Duration.ofMillis(100));
        } else if (!request.job.strict) {
            time = time.withIdleness(Duration.ofHours(1)).withQuietTime(null);
        }
        return env.fromSource(source, time, node.id).uid(node.id);
    }

    private static void onCluster(Request request) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        if (!request.job.bare) {
            env.setParallelism(request.job.parallelism).setStateBackend(request.job.backend);
        }
        if (request.job.keyGroups > 0) {
            env.setMaxParallelism(request.job.keyGroups);
        }
        Map.of("state.working-copy.size", request.job.workingCopy, "state.memory.max-size", request.job.stateLimit).forEach((key, bytes) -> {
            if (bytes > 0) {
                env.configure(new Configuration().setString(key, bytes.toString()));
            }
        });
        if (request.job.strict) {
            env.enableStrictTime();
        }
        if (request.job.policy != null) {
            env.onRecordError(action(request, request.job.policy));
        }
        Builder builder = new Builder(request.job.bare, node -> source(env, request, node),
                (node, stream) -> stream.onRecordError(action(request, node.policy)));
        DataStream<String> lines = builder.build(request.job.nodes);
        Table table = request.table;
        if (table != null) {
            lines.map(TableRow::of).sinkTo(PostgresSink.<TableRow>builder().setUrl(table.url).setTable(table.name).setKey(table.key).build()).uid("table");
            if (table.isFinal) {
                lines.finalResults().uid("final").sinkTo(sink(request, "out")).uid("out");
            }
        } else {
            lines.sinkTo(request.directory == null ? sink(request, "out") : FileSink.of(request.directory + "/out", Formats.text())).uid("out");
        }
        env.execute(request.name);
    }

    private static List<String> withHelper(Request request) throws Exception {
        try (StreamTest test = new StreamTest()) {
            if (request.job.strict) {
                test.env().enableStrictTime();
            }
            Map<String, StreamTest.Input<String>> inputs = new HashMap<>();
            Builder builder = new Builder(false, node -> inputs.computeIfAbsent(node.id, id -> test.input()).stream().flatMap(node::decode), null);
            DataStream<String> all = builder.build(request.job.nodes);
            List<String> lines = test.output(request.job.table ? all.finalResults().uid("final") : all);
            for (Step step : request.steps) {
                switch (step.action) {
                    case "send" -> inputs.get(step.source).send(step.value, step.time);
                    case "watermark" -> test.watermark(step.time);
                    case "restart" -> test.restart();
                    default -> test.watermark(Long.MAX_VALUE);
                }
            }
            return lines;
        }
    }

    private static void serve(Request request) {
        var reply = JSON.createObjectNode().put("name", request.name);
        for (Node node : request.job.nodes) {
            node.job = request.name;
            node.padding = request.job.padding;
        }
        try {
            if (request.steps == null) {
                onCluster(request);
            } else {
                reply.set("lines", JSON.valueToTree(withHelper(request)));
            }
        } catch (Throwable e) {
            e.printStackTrace();
            reply.put("error", e.toString());
        }
        System.out.println(reply);
    }

    public static void main(String[] args) throws IOException {
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = requests.readLine()) != null;) {
            Request request = JSON.readValue(line, Request.class);
            new Thread(() -> serve(request)).start();
        }
        Runtime.getRuntime().halt(0); // jobs may still run
    }
}
