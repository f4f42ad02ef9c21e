package io.holdfast.types;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.DeserializationFeature;
import io.holdfast.runtime.Shape;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.invoke.MethodType;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.*;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A JSON encoding that records the class of every part of a value, and ignores Jackson's annotations. Null, strings, booleans,
 * longs, doubles and int fields are written as they are. Anything else is an array: the name of the class, then the value's
 * content or a list of its elements, then an object with the value's fields.
 */
final class Exact {
    /** How a class is written as a string, and read back. */
    private record Text(Function<Object, String> write, Function<String, Object> read) {}

    private static final int MOST_DEPTH = 200;
    /**
     * The JDK classes that Jackson would not restore exactly. They are keyed by name, since a program may run without the module
     * java.sql.
     */
    private static final Map<String, Text> TEXTS = Map.of(
            "java.time.ZonedDateTime", new Text(String::valueOf, ZonedDateTime::parse),
            "java.time.ZoneRegion", new Text(String::valueOf, ZoneId::of),
            "java.sql.Timestamp", new Text(at -> ((Date) at).toInstant().toString(), at -> java.sql.Timestamp.from(Instant.parse(at))),
            "java.sql.Date", new Text(at -> String.valueOf(((Date) at).getTime()), at -> new java.sql.Date(Long.parseLong(at))),
            "java.sql.Time", new Text(at -> String.valueOf(((Date) at).getTime()), at -> new java.sql.Time(Long.parseLong(at))),
            "java.util.BitSet", new Text(bits -> HexFormat.of().formatHex(((BitSet) bits).toByteArray()),
                    hex -> BitSet.valueOf(HexFormat.of().parseHex(hex))));

    private Exact() {}

    /** Returns the JSON of a value, or throws a {@link Loss} that names the part that cannot be encoded. */
    static byte[] encode(Object value) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (JsonGenerator out = Json.MAPPER.createGenerator(bytes)) {
            write(value, Object.class, out, 0);
        }
        return bytes.toByteArray();
    }

    /** Reads the first JSON value of the bytes. */
    static Object decode(byte[] data, int at, int length) throws IOException {
        try (JsonParser in = Json.MAPPER.createParser(data, at, length)) {
            in.nextToken();
            return read(in);
        } catch (ReflectiveOperationException | IllegalArgumentException | ClassCastException e) {
            throw new IOException("a stored value does not fit the classes of the program: " + e, e);
        }
    }

    /**
     * Returns the elements of a collection, an array or an Optional. For a map or an entry, it returns alternating keys and
     * values.
     */
    static List<?> partsOf(Object value) {
        if (value instanceof Map<?, ?> map) {
            return map.entrySet().stream().flatMap(entry -> Stream.of(entry.getKey(), entry.getValue())).toList();
        } else if (value instanceof Map.Entry<?, ?> entry) {
            return Arrays.asList(entry.getKey(), entry.getValue());
        } else if (value instanceof Optional<?> optional) {
            return optional.stream().toList();
        }
        return Arrays.asList(value instanceof Collection<?> all ? all.toArray() : (Object[]) value);
    }

    /**
     * Reports whether a value can be compared by the result of its {@code toString}. This is for JDK classes that have no {@code
     * equals}.
     */
    static boolean printsItsContent(Object value) {
        return value instanceof Number || value instanceof CharSequence || value instanceof java.util.regex.Pattern
                || value instanceof java.util.concurrent.atomic.AtomicBoolean;
    }

    private static boolean hasParts(Class<?> type) {
        return Collection.class.isAssignableFrom(type) || Map.class.isAssignableFrom(type) || Object[].class.isAssignableFrom(type)
                || type == Optional.class || Map.Entry.class.isAssignableFrom(type) && Shape.of(type).ofJdk;
    }

    /** Returns the encoding of a protobuf message or of a generated Avro class; null for other classes. */
    private static TypeInformation<Object> binary(Class<?> type) {
        return type.isArray() || Shape.of(type).ofJdk || !TypeInformation.isGenerated(type) ? null : TypeInformation.ofType(type);
    }

    private static void write(Object value, Class<?> declared, JsonGenerator out, int depth) throws IOException {
        if (value == null || value instanceof String || value instanceof Boolean || value instanceof Long
                || value instanceof Double number && Double.isFinite(number) || declared == int.class) {
            out.writeObject(value);
            return;
        } else if (depth > MOST_DEPTH) {
            throw new Loss("the value refers to itself, or has more than " + MOST_DEPTH + " levels");
        }
        Class<?> type = classToWrite(value, declared);
        Shape shape = Shape.of(type);
        out.writeStartArray();
        out.writeString(type.getName());
        if (value instanceof Enum<?> constant) {
            out.writeString(constant.name());
        } else if (TEXTS.containsKey(type.getName())) {
            out.writeString(TEXTS.get(type.getName()).write.apply(value));
        } else if (binary(type) != null) {
            out.writeBinary(binary(type).encode(value));
        } else if (hasParts(type)) {
            out.writeStartArray();
            for (Object part : partsOf(value)) {
                write(part, type.isArray() ? type.getComponentType() : Object.class, out, depth + 1);
            }
            out.writeEndArray();
            writeFields(value, shape.ofJdk || type.isArray() ? List.of() : shape.fields, out, depth);
        } else if (shape.open && !type.getName().startsWith("org.apache.avro.") && !(value instanceof AutoCloseable)) {
            writeFields(value, shape.fields, out, depth);
        } else {
            out.writeRawValue(byJackson(value));
        }
        out.writeEndArray();
    }

    private static Class<?> classToWrite(Object value, Class<?> declared) throws Loss {
        Class<?> type = value instanceof Enum<?> constant ? constant.getDeclaringClass() : value.getClass();
        if (Json.comparatorOf(value) != null) {
            throw new Loss("a " + type.getSimpleName() + " would lose its comparator");
        } else if (value instanceof Collection<?> || value instanceof Map<?, ?>) {
            type = Shape.of(type).arrivesAs();
        } else if (value instanceof Map.Entry<?, ?> && Shape.of(type).ofJdk) {
            type = AbstractMap.SimpleEntry.class;
        }
        // EnumSet and EnumMap have no constructor without arguments, but the first element reveals the enum type.
        boolean ofEnums = (value instanceof EnumSet<?> || value instanceof EnumMap<?, ?>) && !partsOf(value).isEmpty();
        if (ofEnums) {
            return value instanceof EnumSet<?> ? EnumSet.class : EnumMap.class;
        } else if (!declared.isPrimitive() && !declared.isAssignableFrom(type)) {
            throw new Loss("a " + value.getClass().getName() + " cannot be recreated, since it has no constructor without arguments");
        }
        return type;
    }

    /** Returns Jackson's JSON for a value whose fields are closed to reflection, if decoding that JSON restores the value. */
    private static String byJackson(Object value) throws Loss {
        Class<?> type = value.getClass();
        try {
            if (Shape.isScalar(type) || type.isArray()) {
                return Json.MAPPER.writeValueAsString(value);
            } else if (Shape.of(type).ofJdk && !(value instanceof AutoCloseable)) {
                String json = Json.MAPPER.writeValueAsString(value);
                if (Loss.between(value, Json.MAPPER.readValue(json, type)) == null) {
                    return json;
                }
            }
        } catch (IOException | RuntimeException e) {
            throw new Loss("a " + type.getName() + " cannot be stored");
        }
        throw new Loss("a " + (type.isHidden() ? "lambda" : type.getName()) + " cannot be stored");
    }

    private static void writeFields(Object value, List<Field> fields, JsonGenerator out, int depth) throws IOException {
        out.writeStartObject();
        for (Field field : fields) {
            out.writeFieldName(nameOf(field, fields));
            try {
                write(Fields.read(field, value), field.getType(), out, depth + 1);
            } catch (Loss loss) {
                throw loss.in(field);
            }
        }
        out.writeEndObject();
    }

    /** Returns the name of a field. A field that a subclass hides is qualified with the declaring class. */
    private static String nameOf(Field field, List<Field> all) {
        for (Field other : all) {
            if (other.getName().equals(field.getName())) {
                return other == field ? field.getName() : field.getDeclaringClass().getSimpleName() + "." + field.getName();
            }
        }
        throw new IllegalArgumentException(field + " is not among " + all);
    }

    private static Object read(JsonParser in) throws IOException, ReflectiveOperationException {
        if (in.currentToken() != JsonToken.START_ARRAY) {
            return switch (in.currentToken()) {
                case VALUE_NULL -> null;
                case VALUE_TRUE, VALUE_FALSE -> in.getBooleanValue();
                case VALUE_NUMBER_INT -> in.getLongValue();
                case VALUE_NUMBER_FLOAT -> in.getDoubleValue();
                default -> in.getText();
            };
        }
        Class<?> type = Tagged.classOf(in.nextTextValue());
        in.nextToken();
        Object value;
        if (type.isEnum()) {
            Field constant = type.getField(in.getText());
            value = constant.trySetAccessible() ? constant.get(null) : null;
        } else if (TEXTS.containsKey(type.getName())) {
            value = TEXTS.get(type.getName()).read.apply(in.getText());
        } else if (binary(type) != null) {
            value = binary(type).decode(in.getBinaryValue());
        } else if (hasParts(type)) {
            List<Object> parts = new ArrayList<>();
            while (in.nextToken() != JsonToken.END_ARRAY) {
                parts.add(read(in));
            }
            in.nextToken();
            value = ofParts(type, parts, readFields(in));
        } else if (Shape.of(type).open) {
            value = ofFields(type, readFields(in));
        } else {
            value = Json.MAPPER.readerFor(type).without(DeserializationFeature.FAIL_ON_TRAILING_TOKENS).readValue(in);
        }
        in.nextToken();
        return value;
    }

    private static Map<String, Object> readFields(JsonParser in) throws IOException, ReflectiveOperationException {
        Map<String, Object> fields = new HashMap<>();
        for (String name = in.nextFieldName(); name != null; name = in.nextFieldName()) {
            in.nextToken();
            fields.put(name, read(in));
        }
        return fields;
    }

    /** Makes an instance. As with plain JSON, fields may have been added to the class or removed since the value was written. */
    private static Object ofFields(Class<?> type, Map<String, Object> stored) throws IOException, ReflectiveOperationException {
        Shape shape = Shape.of(type);
        Set<String> unread = new HashSet<>(stored.keySet());
        shape.fields.forEach(field -> unread.remove(storedName(field, nameOf(field, shape.fields), stored)));
        for (String name : unread) {
            if (stored.get(name) != null) {
                Schemas.checkLostField(type, name);
            }
        }
        if (type.isRecord()) {
            return shape.construct(shape.fields.stream()
                    .map(field -> fitted(stored.get(storedName(field, field.getName(), stored)), field.getType())).toArray());
        }
        Object value = shape.construct();
        for (Field field : shape.fields) {
            String name = storedName(field, nameOf(field, shape.fields), stored);
            if (stored.containsKey(name)) {
                field.set(value, fitted(stored.get(name), field.getType()));
            }
        }
        return value;
    }

    /** Returns the name that a field has in a stored value. After a renaming, Jackson's annotations give the former name. */
    private static String storedName(Field field, String name, Map<String, Object> stored) {
        if (stored.containsKey(name)) {
            return name;
        }
        Stream<String> property = Stream.ofNullable(field.getAnnotation(JsonProperty.class)).map(JsonProperty::value);
        Stream<String> aliases = Stream.ofNullable(field.getAnnotation(JsonAlias.class)).flatMap(alias -> Stream.of(alias.value()));
        return Stream.concat(property, aliases).filter(stored::containsKey).findFirst().orElse(name);
    }

    /** Converts a stored value for a field whose type has changed, as from Integer to Long. */
    private static Object fitted(Object stored, Class<?> type) {
        if (stored == null) {
            return type.isPrimitive() ? Array.get(Array.newInstance(type, 1), 0) : null;
        }
        return MethodType.methodType(type).wrap().returnType().isInstance(stored) ? stored : Json.MAPPER.convertValue(stored, type);
    }

    @SuppressWarnings({"unchecked", "rawtypes"})
    private static Object ofParts(Class<?> type, List<Object> parts, Map<String, Object> fields)
            throws IOException, ReflectiveOperationException {
        if (type.isArray()) {
            return parts.toArray((Object[]) Array.newInstance(type.getComponentType(), 0));
        } else if (type == Optional.class) {
            return parts.stream().findAny();
        } else if (type == AbstractMap.SimpleEntry.class) {
            return new AbstractMap.SimpleEntry<>(parts.get(0), parts.get(1));
        } else if (type == EnumSet.class) {
            return EnumSet.copyOf((List) parts);
        }
        Object value = type == EnumMap.class ? new EnumMap(((Enum) parts.get(0)).getDeclaringClass()) : ofFields(type, fields);
        if (Loss.between(new ArrayList<>(parts), new ArrayList<>(partsOf(value))) == null) {
            return value; // its fields already hold the content, and it may be immutable
        } else if (value instanceof Map map) {
            map.clear(); // the constructor may have added entries
            for (int i = 0; i < parts.size(); i += 2) {
                map.put(parts.get(i), parts.get(i + 1));
            }
        } else {
            ((Collection) value).clear();
            ((Collection) value).addAll(parts);
        }
        return value;
    }
}
