package io.holdfast.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.*;
import com.fasterxml.jackson.core.*;
import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.util.RawValue;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import io.holdfast.connectors.Change;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Period;
import java.util.*;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Converts between values and rows (docs/guides/formats.md). A field of the type Optional is null if and only if it is absent from the
 * row.
 */
public final class Rows {
    /** Thrown when a row does not fit the type that it is read as. */
    static final class MismatchException extends IOException {
        MismatchException(String message, Throwable cause) {
            super(message, cause);
        }
    }

    /** Reads Protobuf's "90.5s" as a Duration. */
    private static final class Seconds extends DeserializationProblemHandler {
        @Override
        public Object handleWeirdStringValue(DeserializationContext context, Class<?> type, String text, String failure) {
            return type == Duration.class && text.matches("-?\\d{1,12}(\\.\\d{1,9})?s") ? Duration.parse("PT" + text) : NOT_HANDLED;
        }
    }

    /** Rejects the numbers 128 to 255 for a byte field. Jackson would read these numbers as negative bytes. */
    private static final class SignedBytes extends com.fasterxml.jackson.databind.deser.std.NumberDeserializers.ByteDeserializer {
        SignedBytes(Class<Byte> type, Byte ofNull) {
            super(type, ofNull);
        }

        @Override
        public Byte deserialize(JsonParser in, DeserializationContext context) throws IOException {
            return in.getValueAsInt() <= Byte.MAX_VALUE ? super.deserialize(in, context)
                    : context.reportInputMismatch(this, "the number does not fit into a byte");
        }
    }

    /** Reads the longest numbers of PostgreSQL, which Jackson's limit of 1,000 characters would refuse. */
    private static final class LongDecimals extends com.fasterxml.jackson.databind.deser.std.NumberDeserializers.BigDecimalDeserializer {
        @Override
        public BigDecimal deserialize(JsonParser in, DeserializationContext context) throws IOException {
            boolean isLong = in.hasToken(JsonToken.VALUE_STRING) && in.getTextLength() > DECIMAL_DIGITS;
            return isLong && in.getText().matches("-?\\d{1,131072}(\\.\\d{1,16383})?") ? new BigDecimal(in.getText())
                    : super.deserialize(in, context);
        }
    }

    static final String NULL = "null";
    /**
     * The largest scale at which a decimal is written without an exponent. Most sinks reject longer decimals, so writing out all
     * their zeros would be wasted work.
     */
    private static final int DECIMAL_DIGITS = 1_000;

    static final ObjectMapper MAPPER = JsonMapper.builder()
            .visibility(PropertyAccessor.ALL, JsonAutoDetect.Visibility.NONE)
            .visibility(PropertyAccessor.FIELD, JsonAutoDetect.Visibility.ANY)
            .visibility(PropertyAccessor.CREATOR, JsonAutoDetect.Visibility.ANY)
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, DeserializationFeature.ACCEPT_FLOAT_AS_INT)
            .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES, DeserializationFeature.FAIL_ON_NUMBERS_FOR_ENUMS)
            .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS, SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
            .withConfigOverride(Optional.class, o -> o.setIncludeAsProperty(
                    JsonInclude.Value.construct(JsonInclude.Include.NON_NULL, JsonInclude.Include.ALWAYS)))
            .addModules(new JavaTimeModule(), new Jdk8Module().configureReadAbsentAsNull(true), RowTimes.MODULE, RowBytes.MODULE)
            .addModule(RowIntegers.MODULE)
            .addModule(new SimpleModule()
                    .addSerializer(BigDecimal.class, asText(d -> Math.abs(d.scale()) > DECIMAL_DIGITS ? d.toString() : d.toPlainString()))
                    .addDeserializer(BigDecimal.class, new LongDecimals())
                    .addDeserializer(byte.class, new SignedBytes(byte.class, (byte) 0))
                    .addDeserializer(Byte.class, new SignedBytes(Byte.class, null)))
            .addHandler(new Seconds())
            .build();

    private Rows() {}

    /** Returns the encoding of a type as rows. */
    @SuppressWarnings("unchecked")
    public static <T> TypeInformation<T> of(Type type) {
        if (ChangeRows.isChange(type)) {
            ChangeRows changes = new ChangeRows(MAPPER.constructType(type).containedTypeOrUnknown(0));
            return TypeInformation.of(Rows::write, (data, at, length) -> (T) changes.read(new String(data, at, length, UTF_8)));
        }
        ObjectReader reader = MAPPER.readerFor(MAPPER.constructType(type));
        RowShape shape = new RowShape(reader.getValueType());
        return TypeInformation.of(Rows::write, (data, at, length) -> shape.readWhole(data, at, length,
                (row, start, size) -> readExact(reader, row, start, size)));
    }

    static <T> T read(ObjectReader reader, RowShape shape, byte[] data, int at, int length) throws IOException {
        return shape.read(data, at, length, (row, start, size) -> readExact(reader, row, start, size));
    }

    private static <T> T readExact(ObjectReader reader, byte[] data, int at, int length) throws IOException {
        try {
            return reader.readValue(data, at, length);
        } catch (JsonMappingException e) {
            String column = e.getPath().stream().map(JsonMappingException.Reference::getFieldName).filter(Objects::nonNull)
                    .collect(Collectors.joining("."));
            String reason = String.valueOf(e.getOriginalMessage()).contains("FAIL_ON_NULL_FOR_PRIMITIVES")
                    ? "it is null or absent, but its field has a primitive type" : e.getOriginalMessage();
            if (e instanceof MismatchedInputException mismatch) {
                reason += adviceFor(mismatch.getTargetType());
            }
            throw new MismatchException((column.isEmpty() ? "the row" : "the column " + column) + " does not match the type "
                    + reader.getValueType().getRawClass().getSimpleName() + ": " + reason, e);
        }
    }

    /** Names a type for the values that a database may have and a field's type cannot, such as NaN or an infinite date. */
    private static String adviceFor(Class<?> type) {
        if (type == BigDecimal.class || type == Duration.class || type == Period.class || RowTimes.MODULE.sqlTypes.containsKey(type)) {
            return "; a field of the type String takes any value";
        }
        return type != null && type.isArray() && type.getComponentType().isPrimitive() ? "; a List takes nulls too" : "";
    }

    /** Encodes any value in the JSON notation that rows use. */
    public static byte[] write(Object value) throws IOException {
        return value instanceof Change<?> change ? ChangeRows.write(change) : MAPPER.writeValueAsBytes(value);
    }

    /** Returns the row of a value, which must have named fields. */
    static byte[] rowOf(Object value) throws IOException {
        byte[] row = write(value);
        if (row[0] != '{') {
            throw new IOException("a row needs named fields, got " + (value == null ? NULL : "a " + value.getClass().getSimpleName())
                    + ": emit a record, a POJO or a map");
        }
        return row;
    }

    static Map<String, String> split(byte[] row) throws IOException {
        return split(new String(row, UTF_8));
    }

    /** Returns the JSON text of each column of a row. Unlike a tree, the text keeps every digit. */
    static Map<String, String> split(String row) throws IOException {
        Map<String, String> columns = new LinkedHashMap<>();
        try (JsonParser in = MAPPER.createParser(row.toCharArray())) {
            if (in.nextToken() != JsonToken.START_OBJECT) {
                throw new IOException("a row must be a JSON object");
            }
            for (String name = in.nextFieldName(); name != null; name = in.nextFieldName()) {
                in.nextToken();
                int start = (int) in.currentTokenLocation().getCharOffset();
                in.skipChildren().finishToken();
                columns.put(name, row.substring(start, (int) in.currentLocation().getCharOffset()));
            }
        }
        return columns;
    }

    /** Reverses {@link #split}. */
    static byte[] join(Map<String, String> columns) throws IOException {
        Map<String, RawValue> raw = new LinkedHashMap<>();
        columns.forEach((name, json) -> raw.put(name, new RawValue(json)));
        return MAPPER.writeValueAsString(raw).getBytes(UTF_8);
    }

    static <T> JsonSerializer<T> asText(Function<T, String> print) {
        return new JsonSerializer<>() {
            @Override
            public void serialize(T value, JsonGenerator out, SerializerProvider provider) throws IOException {
                out.writeString(print.apply(value));
            }
        };
    }
}
