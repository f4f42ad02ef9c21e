package io.holdfast;

import static org.junit.jupiter.api.Assertions.*;

import io.holdfast.connectors.Format;
import io.holdfast.functions.*;
import io.holdfast.kafka.*;
import io.holdfast.simple.v1.Step;
import io.holdfast.state.*;
import io.holdfast.time.*;
import io.holdfast.types.Avro;
import io.holdfast.types.Types;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The column of Java in docs/reference/languages.md. The other clients check their columns in tests of the same name. */
class LanguagesTest {
    private static final Format REGISTRY = new Format(Map.of("format", "registry", "registry.url", "http://unused"));

    private static String yesNo(boolean has) {
        return has ? "yes" : "no";
    }

    private static boolean hasMethod(String pattern, Class<?>... classes) {
        return Stream.of(classes).flatMap(type -> Stream.of(type.getMethods())).map(Method::getName)
                .anyMatch(Pattern.compile("(?i)" + pattern).asPredicate());
    }

    private static boolean hasClass(String pattern) throws IOException {
        try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
            return files.map(file -> file.getFileName().toString()).anyMatch(Pattern.compile("(?i)" + pattern).asPredicate());
        }
    }

    private static boolean ranksWithoutCluster() throws Exception {
        try (StreamTest test = new StreamTest()) {
            test.output(test.env().fromData("a").keyBy(word -> word, Types.STRING).distinct(Duration.ofSeconds(1)));
            test.watermark(1);
            return true;
        } catch (UnsupportedOperationException e) {
            return false;
        }
    }

    /** Returns the steps of a job that reads and writes Kafka with a format, and ranks the rows. */
    private static List<Step> plan() throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        KafkaSource<Jobs.Event> source = KafkaSource.<Jobs.Event>builder().setBootstrapServers("unused").setTopics("in")
                .setFormat(REGISTRY, Jobs.Event.class).build();
        DataStream<Jobs.Event> events = env.fromSource(source, WatermarkStrategy.noWatermarks(), "in");
        events.windowAll(TumblingEventTimeWindows.of(Jobs.TEN)).top(1, SortOrder.ascending(Jobs.Event::number))
                .onRecordError(RecordErrorAction.deadLetter("failed")).print();
        events.sinkTo(KafkaSink.<Jobs.Event>builder().setBootstrapServers("unused").setTopics("out").setFormat(REGISTRY)
                .setDeliveryGuarantee(DeliveryGuarantee.AT_LEAST_ONCE).build());
        events.keyBy(Jobs.Event::key).map(new Keeper()).print();
        return env.graph.compile();
    }

    private static final class Keeper extends RichMapFunction<Jobs.Event, String> {
        @Override
        public void open(OpenContext context) {
            getRuntimeContext().getListState(new ListStateDescriptor<>("all", Types.STRING));
        }

        @Override
        public String map(Jobs.Event event) {
            return event.key();
        }
    }

    @Test
    void tableIsTrue() throws Exception {
        List<Step> steps = plan();
        Step source = steps.get(0);
        Map<String, String> cells = new TreeMap<>();
        cells.put("60 MiB", steps.stream().anyMatch(step -> step.getFunction().getReadsOnDemand()) ? "only by entry" : "no");
        cells.put("migrations", hasMethod("migrat", ValueStateDescriptor.class) ? "yes"
                : hasMethod("generic", Avro.class) ? "Avro only" : "no");
        cells.put("savepoints", yesNo(hasClass("savepoint")));
        cells.put("batch of records", yesNo(hasMethod("batch", KeyedStream.class)));
        cells.put("`Through`", yesNo(hasMethod("through", KeyedStream.class)));
        cells.put("late values of a join", yesNo(hasMethod("LateData", JoinedStreams.class)));
        cells.put("without a cluster", yesNo(ranksWithoutCluster()));
        cells.put("inside `top`", yesNo(steps.stream().anyMatch(step -> step.hasBuiltIn() && step.hasOnError())));
        cells.put("generated records", yesNo(hasClass("datagen|generator")));
        cells.put("files of the program", yesNo(!source.hasKafkaSource()));
        cells.put("at-least-once", yesNo(steps.stream().map(Step::getKafkaSink)
                .anyMatch(sink -> sink.containsProperties("format") && sink.getGuarantee().equals("at-least-once"))));
        cells.put("`Prefetch`", yesNo(hasMethod("prefetch", MapState.class, MapStateDescriptor.class)));
        cells.put("Avro in the program", yesNo(!source.getKafkaSource().containsProperties("format")));
        cells.put("before they are sent", yesNo(hasClass("combin")));

        String page = Files.readString(Path.of("../../docs/reference/languages.md"));
        Map<String, String> said = new TreeMap<>();
        page.substring(page.indexOf("| feature | Go |")).lines().skip(2).takeWhile(line -> line.startsWith("|")).forEach(line -> {
            String[] row = line.split(" \\| ");
            said.put(cells.keySet().stream().filter(row[0]::contains).findFirst().orElse(row[0]), row[3]);
        });
        assertEquals(said, cells);
    }
}
