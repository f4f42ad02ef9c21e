import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericRecord;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.DeserializationSchema;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.connector.file.src.FileSource;
import org.apache.flink.connector.jdbc.JdbcConnectionOptions;
import org.apache.flink.connector.jdbc.JdbcExactlyOnceOptions;
import org.apache.flink.connector.jdbc.JdbcExecutionOptions;
import org.apache.flink.connector.jdbc.core.datastream.sink.JdbcSink;
import org.apache.flink.connector.jdbc.core.datastream.sink.JdbcSinkBuilder;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.core.fs.Path;
import org.apache.flink.formats.avro.RegistryAvroDeserializationSchema;
import org.apache.flink.formats.avro.SchemaCoder;
import org.apache.flink.formats.csv.CsvReaderFormat;
import org.apache.flink.formats.json.JsonDeserializationSchema;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.dataformat.csv.CsvSchema;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.postgresql.xa.PGXADataSource;

/** The queries over orders, on Flink. */
public class Connectors {
    private static final String DATA = System.getenv("NEXMARK_DATA");
    /** With this option, the driver sends statements of many rows. */
    private static final String DATABASE =
            "jdbc:postgresql://" + System.getenv("NEXMARK_DATABASE") + "/shop?user=postgres&reWriteBatchedInserts=true";
    private static final String UPSERT = " ON CONFLICT (customer) DO UPDATE SET "
            + "id, product, quantity, amount, discount, paid, note, placed, country".replaceAll("\\w+", "$0 = excluded.$0");
    /** The table or directory that each job writes. The driver empties it between two jobs. */
    private static final String OUTPUT = "measured";
    private static final AtomicLong READ = new AtomicLong();
    private static final AtomicLong RESULTS = new AtomicLong();
    private static final AtomicLong SUM = new AtomicLong();

    /** A row of ten columns. */
    public static class Order {
        public long id;
        public long customer;
        public String product;
        public int quantity;
        public BigDecimal amount;
        public double discount;
        public boolean paid;
        public String note;
        public Instant placed;
        public String country;
    }

    /** Emits for each record how many its key has had. */
    static class RunningCount extends RichMapFunction<Long, Long> {
        private transient ValueState<Long> count;

        @Override
        public void open(OpenContext context) {
            count = getRuntimeContext().getState(new ValueStateDescriptor<>("count", Long.class));
        }

        @Override
        public Long map(Long key) throws IOException {
            Long before = count.value();
            Long now = before == null ? 1 : before + 1;
            count.update(now);
            return now;
        }
    }

    /** Takes the place of Confluent's client, which Maven Central lacks. It skips the schema id without looking it up. */
    static class KnownSchema implements SchemaCoder {
        static final Schema SCHEMA = new Schema.Parser().parse(System.getenv("NEXMARK_SCHEMA"));

        @Override
        public Schema readSchema(InputStream in) throws IOException {
            in.skipNBytes(5);
            return SCHEMA;
        }

        @Override
        public void writeSchema(Schema schema, OutputStream out) {
            throw new UnsupportedOperationException("the benchmark only reads Avro");
        }
    }

    private final String[] args;
    private final StreamExecutionEnvironment env;

    private Connectors(String[] args) {
        this.args = args;
        env = Engine.environment(args[3], args[4]).enableCheckpointing(1000).setParallelism(Integer.parseInt(args[7]));
    }

    /** The arguments are: servers topic query backend dir job events parallelism. Each line of the input starts another job. */
    public static void main(String[] args) throws Exception {
        BufferedReader stdin = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        int lap = 1;
        try (Engine engine = new Engine()) {
            do {
                engine.execute(new Connectors(args).job(), args[5] + "-" + lap++);
                READ.set(0);
                System.out.println("RESULT " + RESULTS.getAndSet(0) + " " + SUM.getAndSet(0));
            } while (stdin.readLine() != null);
        }
    }

    private StreamExecutionEnvironment job() throws Exception {
        switch (args[2]) {
            case "append" -> orders().sinkTo(insert("").buildExactlyOnce(
                    JdbcExactlyOnceOptions.builder().withTransactionPerConnection(true).build(), Connectors::xaSource));
            case "upsert" -> orders().sinkTo(insert(UPSERT).buildAtLeastOnce(
                    new JdbcConnectionOptions.JdbcConnectionOptionsBuilder().withUrl(DATABASE).build()));
            case "parquet" -> ParquetFiles.write(orders(), new Path(DATA, OUTPUT));
            case "avro", "avro-nodes" -> count(avroCustomers(KnownSchema.SCHEMA));
            case "avro-key" -> count(avroCustomers(new Schema.Parser().parse(System.getenv("NEXMARK_KEY_SCHEMA"))));
            case "csv" -> count(file().map(order -> order.customer));
            default -> throw new IllegalArgumentException(
                    "the query must be append, upsert, parquet, avro, avro-nodes, avro-key or csv, got " + args[2]);
        }
        return env;
    }

    private DataStream<Order> orders() {
        return topic(new JsonDeserializationSchema<>(Order.class));
    }

    private DataStream<Long> avroCustomers(Schema reader) {
        return topic(new RegistryAvroDeserializationSchema<>(GenericRecord.class, reader, KnownSchema::new))
                .map(order -> (Long) order.get("customer"));
    }

    private <T> DataStream<T> topic(DeserializationSchema<T> format) {
        return read(KafkaSource.<T>builder().setBootstrapServers(args[0]).setTopics(args[1]).setValueOnlyDeserializer(format)
                .setStartingOffsets(OffsetsInitializer.earliest()).setBounded(OffsetsInitializer.latest()).build());
    }

    private DataStream<Order> file() {
        CsvReaderFormat<Order> format = CsvReaderFormat.forSchema(CsvSchema.emptySchema().withHeader(), Types.POJO(Order.class));
        return read(FileSource.forRecordStreamFormat(format, new Path(DATA, "orders.csv")).build());
    }

    private <T> DataStream<T> read(Source<T, ?, ?> source) {
        return env.fromSource(source, WatermarkStrategy.noWatermarks(), "orders").filter(order -> {
            if (READ.getAndIncrement() == 0) { // a job reads half as many orders as the row has events
                System.out.println("HALF");
            }
            return true;
        });
    }

    private static void count(DataStream<Long> customers) {
        customers.keyBy(customer -> customer).map(new RunningCount()).filter(number -> {
            RESULTS.incrementAndGet();
            SUM.addAndGet(number);
            return false;
        }).print();
    }

    private static JdbcSinkBuilder<Order> insert(String onConflict) {
        return JdbcSink.<Order>builder().withExecutionOptions(JdbcExecutionOptions.builder().withBatchSize(5000).withMaxRetries(0).build())
                .withQueryStatement("INSERT INTO " + OUTPUT + " VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)" + onConflict, Connectors::bind);
    }

    private static void bind(PreparedStatement statement, Order order) throws SQLException {
        statement.setLong(1, order.id);
        statement.setLong(2, order.customer);
        statement.setString(3, order.product);
        statement.setInt(4, order.quantity);
        statement.setBigDecimal(5, order.amount);
        statement.setDouble(6, order.discount);
        statement.setBoolean(7, order.paid);
        statement.setString(8, order.note);
        statement.setObject(9, order.placed.atOffset(ZoneOffset.UTC));
        statement.setString(10, order.country);
    }

    private static PGXADataSource xaSource() {
        PGXADataSource source = new PGXADataSource();
        source.setUrl(DATABASE);
        return source;
    }
}
