package io.holdfast.conformance;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.kafka.*;
import io.holdfast.time.WatermarkStrategy;
import java.util.List;
import java.util.Map;

/** The job of integration/e2e/connectors/copies_test.go: it copies golden rows along some routes, through the types of the language. */
public final class GoldenCopies {
    record Place(String kind, String name, Map<String, String> format) {}

    record Route(Place from, List<Place> to) {}

    private GoldenCopies() {}

    private static DataStream<GoldenRow> read(StreamExecutionEnvironment env, Place from, String uid) {
        Format format = new Format(from.format);
        if (from.kind.equals("files")) {
            return env.fromSource(FileSource.of(from.name, format, GoldenRow.class), WatermarkStrategy.noWatermarks(), "").uid(uid);
        }
        return env.addSource(KafkaSource.<GoldenRow>builder().setBootstrapServers(System.getenv("KAFKA")).setTopics(from.name)
                .setBounded(OffsetsInitializer.latest()).setFormat(format, GoldenRow.class).build()).uid(uid);
    }

    private static void write(DataStream<GoldenRow> rows, Place to, String uid) {
        switch (to.kind) {
            case "files" -> rows.sinkTo(FileSink.<GoldenRow>of(to.name, new Format(to.format))).uid(uid);
            case "kafka" -> rows.sinkTo(KafkaSink.<GoldenRow>builder().setBootstrapServers(System.getenv("KAFKA")).setTopics(to.name)
                    .setFormat(new Format(to.format)).setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).build()).uid(uid);
            default -> rows.sinkTo(PostgresSink.<GoldenRow>builder().setUrl(System.getenv("DATABASE")).setTable(to.name)
                    .setPassword("${env:HOLDFAST_SECRET_PG}").build()).uid(uid);
        }
    }

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        if (System.getenv("SKIP") != null) {
            env.onRecordError(RecordErrorAction.skip());
        }
        Route[] routes = new ObjectMapper().readValue(System.getenv("COPIES"), Route[].class);
        for (int i = 0; i < routes.length; i++) {
            DataStream<GoldenRow> rows = read(env, routes[i].from, "from-" + i);
            for (int j = 0; j < routes[i].to.size(); j++) {
                write(rows, routes[i].to.get(j), "to-" + i + "-" + j);
            }
        }
        try {
            env.execute("copies");
        } catch (JobExecutionException e) {
            System.err.println(e.getMessage());
            System.exit(e.getExitStatus());
        }
    }
}
