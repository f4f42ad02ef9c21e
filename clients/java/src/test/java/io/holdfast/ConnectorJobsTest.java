package io.holdfast;

import static io.holdfast.Jobs.has;
import static io.holdfast.time.WatermarkStrategy.noWatermarks;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.*;
import static org.junit.jupiter.api.Assertions.*;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.holdfast.conformance.*;
import io.holdfast.connectors.*;
import io.holdfast.functions.*;
import io.holdfast.kafka.*;
import io.holdfast.time.*;
import io.holdfast.types.*;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.*;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.*;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Runs connectors on real servers. TestConnectors_Java of integration/e2e/connectors starts those, and sets the variables. */
@EnabledIfEnvironmentVariable(named = "HOLDFAST_TEST_FILES", matches = ".+")
@Timeout(120)
class ConnectorJobsTest {
    record Order(String customerName, BigDecimal amount, LocalDate day) {}

    record User(int id, String name, String bio) {}

    private static final String FILES = System.getenv("HOLDFAST_TEST_FILES");
    private static final ObjectMapper JSON = new ObjectMapper();

    private final String dir = FILES + "/" + UUID.randomUUID();
    private final StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment().enableCheckpointing(100);
    /** Functions share these with the test, which is not serializable. */
    private final AtomicInteger calls = new AtomicInteger();
    private final List<Object> delivered = new Vector<>();

    private void run() throws Exception {
        env.execute("java-" + UUID.randomUUID());
    }

    private List<Object> collect(DataStream<?> stream) throws Exception {
        Set<String> ids = new HashSet<>();
        delivered.clear();
        stream.sinkCommitted(batch -> delivered.addAll(ids.add(batch.id()) ? batch.values() : List.of()));
        run();
        return delivered;
    }

    private <T> DataStream<T> read(Source<T, ?, ?> source) {
        return env.fromSource(source, noWatermarks(), "");
    }

    private String write(String name, String text) throws IOException {
        Path hidden = Files.writeString(Files.createDirectories(Path.of(dir)).resolve("." + name), text);
        return Files.move(hidden, Path.of(dir, name)).toString();
    }

    private List<String> lines(String below) throws IOException {
        List<String> lines = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(Path.of(dir, below), "[!._]*")) {
            for (Path file : files) {
                lines.addAll(Files.readAllLines(file));
            }
        }
        return lines;
    }

    private static List<String> sql(String statement) throws Exception {
        Process psql = new ProcessBuilder(System.getenv("PSQL"), "-XAtq", "-c", statement, System.getenv("DATABASE"))
                .redirectErrorStream(true).start();
        String out = new String(psql.getInputStream().readAllBytes(), UTF_8);
        assertEquals(0, psql.waitFor(), out);
        return out.lines().toList();
    }

    private static <T> PostgresSink<T> table(String name, String... key) {
        return PostgresSink.<T>builder().setUrl(System.getenv("DATABASE")).setTable(name).setKey(key)
                .setPassword("${env:HOLDFAST_SECRET_PG}").build();
    }

    private static <T> KafkaSource<T> topic(String variable) {
        return KafkaSource.<T>builder().setBootstrapServers(System.getenv("KAFKA")).setTopics(System.getenv(variable))
                .setBounded(OffsetsInitializer.latest());
    }

    /** The Go test writes the input, and reads the result with pyarrow. */
    @Test
    void goldenRowsGoThroughEveryFormat() throws Exception {
        Format parquet = Formats.parquet().withColumns(System.getenv("GOLDEN_COLUMNS"));
        List<Format> formats = List.of(Formats.json(), Formats.csv(), parquet, Formats.json(), parquet);
        List<String> paths = List.of(FILES + "/golden.jsonl", dir + "/csv", dir + "/parquet", dir + "/json", FILES + "/golden");
        for (int i = 1; i < paths.size(); i++) {
            read(FileSource.of(paths.get(i - 1), formats.get(i - 1), GoldenRow.class)).sinkTo(FileSink.of(paths.get(i), formats.get(i)));
            run();
        }
        assertEquals(GoldenRow.all(), JSON.readTree(lines("json").toString()));
    }

    @Test
    void aSpreadsheetIsConvertedAndItsBadLinesAreDeadLetters() throws Exception {
        String file = write("in.csv", "\uFEFFDay;Customer Name;Amount\r\n29.03.2026;ann;1.234,50\r\nsoon;bob;1\r\n30.03.2026;cy;\r\n");
        env.onRecordError(RecordErrorAction.deadLetter(FileSink.of(dir + "/unread", Formats.json())));
        read(FileSource.of(file, Formats.csv(), Order.class)).filter(order -> order.amount.signum() > 0)
                .onRecordError(RecordErrorAction.deadLetter(FileSink.of(dir + "/failed", Formats.json())))
                .sinkTo(FileSink.<Order>of(dir + "/out", Formats.csv()).partitionBy("customerName").withMaxPartSize(1 << 20));
        run();
        assertEquals(List.of("amount,day", "1234.50,2026-03-29"), lines("out/customerName=ann"));
        has(JSON.readTree(lines("unread").toString()).findValues("offset"), "3");
        JsonNode failed = JSON.readTree(lines("failed").get(0));
        assertEquals("4 java.lang.NullPointerException", failed.get("offset") + " " + failed.get("exception").asText());
    }

    @Test
    void aRowThatDoesNotFitItsClassEndsTheProgram() throws Exception {
        read(FileSource.of(write("in.jsonl", "{\"id\":1}\n{\"id\":\"x\"}\n"), Formats.json(), User.class)).print();
        String message = assertThrows(JobExecutionException.class, this::run).getMessage();
        assertTrue(message.contains("in.jsonl line 2") && message.contains("the column id"), message);
    }

    @Test
    void eventTimeNamesThePartition() throws Exception {
        String file = write("in.jsonl", "{\"at\":\"2026-03-29T01:30:00Z\",\"n\":7}\n");
        read(FileSource.of(file, Formats.json(), new TypeHint<Map<String, Object>>() {}).setEventTime("at")).map(row -> row.get("n"))
                .sinkTo(FileSink.of(dir + "/out", Formats.text()).partitionBy("hour()"));
        run();
        has(lines("out/date=2026-03-29/hour=01"), "7");
    }

    @Test
    void aWatchedDirectoryGetsNewFiles() throws Exception {
        write("1.txt", "first\n");
        read(FileSource.of(dir, Formats.text(), String.class).monitorContinuously(Duration.ofMillis(50))).sinkCommitted(batch -> {
            delivered.addAll(batch.values());
            if (delivered.size() == 1) {
                write("2.txt", "second\n");
            } else {
                env.stop();
            }
        });
        assertThrows(JobExecutionException.class, this::run);
        has(delivered, "first", "second");
    }

    @Test
    void aTableTakesInsertsUpsertsAndDeletes() throws Exception {
        record Note(int id, Optional<String> text) {}

        sql("CREATE TABLE notes (id int PRIMARY KEY, text text DEFAULT 'default')");
        env.fromData(new Note(1, null), new Note(2, Optional.empty()), new Note(3, Optional.of("c"))).sinkTo(table("notes"));
        run();
        has(sql("TABLE notes"), "1|default", "2|", "3|c");
        env.fromData(Change.delete(new Note(1, null)), Change.upsert(new Note(2, Optional.of("b"))), Change.upsert(new Note(3, null)))
                .sinkTo(table("notes", "id"));
        run();
        has(sql("TABLE notes"), "2|b", "3|c");
    }

    @Test
    void debeziumFeedsAnUpsertAndAJoin() throws Exception {
        sql("CREATE TABLE users (id int PRIMARY KEY, name text NOT NULL, bio text)");
        env.setParallelism(2);
        KafkaSource<Change<User>> source = topic("USERS");
        DataStream<Change<User>> users = read(source.setFormat(Formats.debezium(Formats.json()), new TypeHint<Change<User>>() {}));
        users.sinkTo(table("users", "id"));
        has(collect(env.fromData(1, 2).keyBy(id -> id).joinTable(users, User.class).leftOuter().apply((id, user) -> id + " " + user)),
                "1 User[id=1, name=Anna, bio=long]", "2 null");
        has(sql("TABLE users"), "1|Anna|long");
    }

    @Test
    void avroIsWrittenWithAnyGuaranteeAndRead() throws Exception {
        record Price(BigDecimal amount) {}

        Format registry = Formats.registry(System.getenv("REGISTRY"));
        Format own = registry.with("registry.auto-register", "true").with("registry.schema", """
                {"type": "record", "name": "Price", "fields": [
                  {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}}]}""");
        for (DeliveryGuarantee guarantee : List.of(DeliveryGuarantee.EXACTLY_ONCE, DeliveryGuarantee.AT_LEAST_ONCE)) {
            env.fromData(new Price(new BigDecimal("2.58"))).sinkTo(KafkaSink.<Price>builder().setBootstrapServers(System.getenv("KAFKA"))
                    .setTopics(System.getenv("PRICES")).setFormat(own).setDeliveryGuarantee(guarantee).build());
            run();
        }
        KafkaSource<String> raw = topic("PRICES");
        has(collect(read(raw.setValueOnlyDeserializer(bytes -> HexFormat.of().formatHex(bytes, 5, bytes.length)))), "040102", "040102");
        KafkaSource<Price> prices = topic("PRICES");
        has(collect(read(prices.setFormat(registry, Price.class)).map(Price::amount)), "2.58", "2.58");
    }

    @Test
    void aCursorSourceResumesAfterAFailure() throws Exception {
        env.setParallelism(2);
        has(collect(read(new CursorSource<String>() {
            @Override
            public List<String> splits() {
                return List.of("a", "b");
            }

            @Override
            public Page<String> read(String split, String cursor, int limit) throws IOException {
                if (cursor.isEmpty()) {
                    return Page.of(List.of(split + 1, split + 2), "3");
                } else if (delivered.size() < 4) {
                    return Page.<String>of(List.of(), null).withWait(Duration.ofMillis(10));
                } else if (calls.incrementAndGet() == 1) {
                    throw new IOException("the service is away");
                }
                return Page.last(List.of(split + cursor));
            }
        })), "a1", "a2", "a3", "b1", "b2", "b3");
    }

    @Test
    void aSourceFunctionHasInstancesAndEventTime() throws Exception {
        env.setParallelism(2).enableStrictTime();
        has(collect(env.addSource(new Numbers(20_000)).assignTimestampsAndWatermarks(WatermarkStrategy.forMonotonousTimestamps())
                .windowAll(TumblingEventTimeWindows.of(Duration.ofSeconds(10))).reduce(Long::sum)), "49995000", "149995000");
    }

    @Test
    void aCommittedBatchComesAgainWithItsId() throws Exception {
        env.fromData(new User(1, "Ann", null)).keyBy(User::id).sinkCommitted(batch -> {
            delivered.add(batch);
            if (delivered.size() == 1) {
                throw new IOException("the service is away");
            }
        }).uid("service");
        run();
        assertEquals(List.of(delivered.get(0), delivered.get(0)), delivered);
    }

    @Test
    void aRejectedValueStopsTheSink() {
        env.fromData("a").sinkCommitted(batch -> batch.reject(0, "too short"));
        String message = assertThrows(JobExecutionException.class, this::run).getMessage();
        assertTrue(message.contains("too short"), message);
    }

    @Test
    void callsFillTheCapacity() throws Exception {
        AtomicInteger most = new AtomicInteger();
        java.util.function.IntConsumer count = change -> most.accumulateAndGet(calls.addAndGet(change), Math::max);
        List<Integer> numbers = IntStream.range(0, 200).boxed().toList();
        collect(AsyncDataStream.orderedWait(env.fromData(numbers), AsyncFunction.<Integer, Integer>of(n -> {
            count.accept(1);
            Thread caller = Thread.currentThread();
            return CompletableFuture.supplyAsync(() -> {
                while (caller.getState() != Thread.State.TIMED_WAITING) { // until it has started all the calls that it may
                    Thread.yield();
                }
                count.accept(-1);
                return n;
            }, CompletableFuture.delayedExecutor(200, MILLISECONDS));
        }), 1, HOURS, 50));
        assertEquals(numbers, delivered);
        assertEquals(50, most.get());
    }

    @Test
    void aTimeoutIsSkipped() throws Exception {
        DataStream<Integer> numbers = env.skipFailedRecords().fromData(List.of(0, 1, 2));
        collect(AsyncDataStream.orderedWait(numbers, AsyncFunction.<Integer, Integer>of(
                n -> n == 1 ? new CompletableFuture<Integer>() : CompletableFuture.completedFuture(n)), 100, MILLISECONDS, 50));
        assertEquals(List.of(0, 2), delivered);
    }
}
