package io.holdfast.conformance;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.holdfast.DataStream;
import io.holdfast.StreamExecutionEnvironment;
import io.holdfast.connectors.*;
import io.holdfast.kafka.KafkaSource;
import java.math.BigDecimal;
import java.time.Duration;

/** The short job of integration/e2e/connectors. It numbers the orders of each customer, into a table and into Parquet files. */
public final class NumberedOrders {
    record Row(long id, @JsonProperty("customer_id") long customer, BigDecimal amount, Long number) {
        Row withNumber(long n) {
            return new Row(id, customer, amount, n);
        }
    }

    private NumberedOrders() {}

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        KafkaSource<Row> avro = KafkaSource.<Row>builder().setBootstrapServers(System.getenv("KAFKA")).setTopics(System.getenv("ORDERS"))
                .setFormat(Formats.registry(System.getenv("REGISTRY")), Row.class).build();
        DataStream<Row> numbered = env.addSource(avro).uid("orders").map(row -> row.withNumber(1))
                .keyBy(Row::customer).reduce((last, row) -> row.withNumber(last.number + 1)).uid("number");

        numbered.sinkTo(PostgresSink.<Row>builder().setUrl(System.getenv("DATABASE")).setTable("numbered")
                .setPassword("${env:HOLDFAST_SECRET_PG}").build()).uid("table");
        Format parquet = Formats.parquet().withColumns("id BIGINT, customer_id BIGINT, amount DECIMAL(12,2), number BIGINT");
        numbered.sinkTo(FileSink.<Row>of(System.getenv("LAKE"), parquet).withRolloverInterval(Duration.ofMillis(300))).uid("files");
        numbered.sinkCommitted(batch -> { }).uid("own"); // the test waits for every sink after each kill, so delivery must resume
        env.execute("numbered");
    }
}
