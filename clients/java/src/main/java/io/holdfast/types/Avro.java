package io.holdfast.types;

import java.io.ByteArrayInputStream;
import java.util.Arrays;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.message.BinaryMessageDecoder;
import org.apache.avro.message.BinaryMessageEncoder;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;

/**
 * Avro records in Avro's single-object encoding, which identifies the writer's schema by a fingerprint. To read what an earlier
 * version of the program wrote, pass the schemas of that version too. Needs {@code org.apache.avro:avro}.
 */
public final class Avro {
    private Avro() {}

    /** Returns the type for generic records of a schema. */
    public static TypeInformation<GenericRecord> generic(Schema schema, Schema... earlier) {
        return of(GenericData.get(), schema, earlier);
    }

    /** Returns the type for records of a generated class. */
    public static <T extends SpecificRecord> TypeInformation<T> specific(Class<T> type, Schema... earlier) {
        return ofClass(type, earlier);
    }

    static <T> TypeInformation<T> ofClass(Class<T> type, Schema... earlier) {
        SpecificData model = SpecificData.getForClass(type);
        return of(model, model.getSchema(type), earlier);
    }

    private static <T> TypeInformation<T> of(GenericData model, Schema schema, Schema... earlier) {
        BinaryMessageEncoder<T> encoder = new BinaryMessageEncoder<>(model, schema);
        BinaryMessageDecoder<T> decoder = new BinaryMessageDecoder<>(model, schema);
        Arrays.stream(earlier).forEach(decoder::addSchema);
        return TypeInformation.of(value -> encoder.encode(value).array(),
                (data, at, length) -> decoder.decode(new ByteArrayInputStream(data, at, length)));
    }
}
