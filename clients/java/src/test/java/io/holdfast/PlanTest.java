package io.holdfast;

import static org.junit.jupiter.api.Assertions.*;

import io.holdfast.functions.KeySelector;
import io.holdfast.kafka.*;
import io.holdfast.runtime.Program;
import io.holdfast.simple.v1.Step;
import io.holdfast.time.*;
import io.holdfast.types.Tuple2;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What a program becomes, and what is refused before it runs. */
class PlanTest {
    record User(String name) {}

    private final StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();

    private static String refusal(org.junit.jupiter.api.function.Executable code) {
        return assertThrows(RuntimeException.class, code).getMessage();
    }

    @Test
    void aCounterCostsTwoCallsBeforeItsSink() throws Exception {
        env.addSource(new KafkaSource<>("words", new SimpleStringSchema(), new Properties()))
                .map(String::strip).filter(word -> !word.isEmpty()).map(word -> Tuple2.of(word, 1))
                .keyBy(pair -> pair.f0).sum(1).uid("counter").map(Object::toString).print();
        List<Step> steps = env.graph.compile();
        assertEquals(List.of("", "", "counter", ""), steps.stream().map(Step::getUid).toList());
        assertEquals("string", steps.get(2).getInputs(0).getKeyType());
        assertTrue(steps.get(3).getFunction().getSink());
    }

    @Test
    void windowsKeepAccumulatorsWhereTheResultIsTheSame() throws Exception {
        KeyedStream<Jobs.Event, String> keyed = env.fromData(new Jobs.Event("a", 1, 1)).keyBy(Jobs.Event::key);
        var tumbling = TumblingEventTimeWindows.of(Jobs.TEN);
        var sliding = SlidingEventTimeWindows.of(Jobs.TEN.multipliedBy(2), Jobs.TEN);
        keyed.window(tumbling).aggregate(new Jobs.Mean<>(Jobs.Event::number));
        keyed.window(sliding).maxBy("number");
        keyed.window(sliding).aggregate(new Jobs.Mean<>(Jobs.Event::number));
        keyed.window(EventTimeSessionWindows.withGap(Jobs.TEN)).aggregate(new Jobs.Mean<>(Jobs.Event::number));
        keyed.window(tumbling).aggregate(new Jobs.GreatestFirst());
        keyed.countWindow(2).maxBy("number");
        keyed.countWindow(101, 1).maxBy("number");
        keyed.countWindow(2, 3).maxBy("number");
        assertEquals(List.of("fold", "fold", "aggregate", "", "", "max", "", ""), env.graph.compile().stream().filter(Step::hasWindow)
                .map(step -> step.getWindow().hasFold() ? "fold" : step.getWindow().getAccumulatorKind()).toList());
    }

    @Test
    void windowsNameWhatTheyCompute() throws Exception {
        var windows = env.fromData(1).keyBy(n -> n).window(TumblingEventTimeWindows.of(Jobs.TEN));
        windows.sum(0);
        windows.maxBy(0);
        windows.reduce(Integer::sum);
        windows.aggregate(new Jobs.Mean<>(n -> n));
        windows.apply((key, window, all, out) -> { });
        windows.aggregate(Aggregation.count(), (key, window, count, out) -> { });
        assertEquals(List.of("sum", "max", "reduce", "aggregate", "values", ""),
                env.graph.compile().stream().filter(Step::hasWindow).map(step -> step.getWindow().getAggregateKind()).toList());
    }

    @Test
    void aPolicyCoversItsOperatorAndNoOther() throws Exception {
        env.fromData(1).map(n -> n).onRecordError(RecordErrorAction.retry()).map(n -> n).keyBy(n -> n)
                .window(TumblingEventTimeWindows.of(Jobs.TEN)).sum(0).onRecordError(RecordErrorAction.deadLetter("letters")).print();
        assertEquals(List.of("", "", "retry", "", "", "dead-letter", "dead-letter", "", ""),
                env.graph.compile().stream().map(step -> step.getOnError().getAction()).toList());
        assertTrue(refusal(() -> RecordErrorAction.skip().withTimeout(Jobs.TEN)).contains("applies only to retry()"));
    }

    @Test
    void keysHaveTheDeclaredTypeOfTheirSelector() {
        DataStream<User> users = env.fromData(new User("a"));
        KeySelector<User, Tuple2<String, Long>> declared = new KeySelector<>() {
            @Override
            public Tuple2<String, Long> getKey(User user) {
                return Tuple2.of(user.name, 1L);
            }
        };
        assertEquals(List.of("string", "int64", "float64", "string", "string", "bytes"),
                Stream.of(users.keyBy(User::name), users.keyBy(any -> 1), users.keyBy(any -> 0.5f), users.keyBy(user -> user),
                        users.keyBy(declared), users.keyBy(user -> Tuple2.of(user.name, 1L))).map(keyed -> keyed.keyType.name()).toList());
    }

    @Test
    void mistakesAreNamed() {
        DataStream<String> words = env.fromData("a");
        assertTrue(refusal(() -> env.setParallelism(0)).contains("at least 1"));
        assertTrue(refusal(() -> TumblingEventTimeWindows.of(Duration.ofSeconds(-1))).contains("at least 1 ms"));
        assertTrue(refusal(() -> words.keyBy(String::length).connect(words.keyBy(w -> w)).map(null)).contains("of one type"));
        assertTrue(refusal(() -> words.join(words).apply((a, b) -> a)).contains("where and equalTo"));
        assertTrue(refusal(() -> words.countWindowAll(2).sum(0).assignTimestampsAndWatermarks(WatermarkStrategy.forMonotonousTimestamps()))
                .contains("before a window"));
        assertTrue(refusal(env::enableFlinkSemantics).contains("before the first source"));
        assertTrue(refusal(() -> KafkaSink.builder().build()).contains("setTopics"));
        assertTrue(refusal(() -> KafkaSource.builder().build()).contains("setValueOnlyDeserializer"));
    }

    @Test
    void theVersionIsThatOfThePackage() throws IOException {
        assertTrue(Files.readString(Path.of("pom.xml")).contains("holdfast</artifactId>\n  <version>" + Program.VERSION + "<"));
    }
}
