import org.apache.flink.connector.file.sink.FileSink;
import org.apache.flink.core.fs.Path;
import org.apache.flink.formats.parquet.row.ParquetRowDataBuilder;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.functions.sink.filesystem.OutputFileConfig;
import org.apache.flink.streaming.api.functions.sink.filesystem.bucketassigners.BasePathBucketAssigner;
import org.apache.flink.table.data.DecimalData;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.StringData;
import org.apache.flink.table.data.TimestampData;
import org.apache.flink.table.types.logical.RowType;
import org.apache.flink.table.types.logical.utils.LogicalTypeParser;
import org.apache.hadoop.conf.Configuration;

/** Writes orders with the Parquet writer of Flink SQL, which needs neither Avro nor reflection. */
final class ParquetFiles {
    /** The tenth column, country, names the directory. */
    private static final String COLUMNS = "ROW<id BIGINT, customer BIGINT, product STRING, quantity INT, amount DECIMAL(12, 2), "
            + "discount DOUBLE, paid BOOLEAN, note STRING, placed TIMESTAMP_LTZ(6)>";

    static class ByCountry extends BasePathBucketAssigner<RowData> {
        @Override
        public String getBucketId(RowData row, Context context) {
            return "country=" + row.getString(9);
        }
    }

    private ParquetFiles() {}

    static void write(DataStream<Connectors.Order> orders, Path directory) {
        Configuration settings = new Configuration(false);
        settings.set("parquet.compression", "SNAPPY");
        settings.set("parquet.write.int64.timestamp", "true");
        settings.set("parquet.timestamp.time.unit", "micros");
        RowType type = (RowType) LogicalTypeParser.parse(COLUMNS, ParquetFiles.class.getClassLoader());
        orders.map(ParquetFiles::rowOf)
                .sinkTo(FileSink.forBulkFormat(directory, ParquetRowDataBuilder.createWriterFactory(type, settings, true))
                .withBucketAssigner(new ByCountry()).withOutputFileConfig(new OutputFileConfig("part", ".parquet")).build());
    }

    private static RowData rowOf(Connectors.Order o) {
        return GenericRowData.of(o.id, o.customer, StringData.fromString(o.product), o.quantity,
                DecimalData.fromBigDecimal(o.amount, 12, 2), o.discount, o.paid, StringData.fromString(o.note),
                TimestampData.fromInstant(o.placed), StringData.fromString(o.country));
    }
}
