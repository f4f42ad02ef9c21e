package io.holdfast.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.introspect.AnnotatedMember;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.holdfast.types.Tuple;
import io.holdfast.types.TypeInformation;
import java.io.CharConversionException;
import java.io.IOException;
import java.lang.invoke.MethodType;
import java.lang.reflect.Field;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.time.temporal.Temporal;
import java.util.*;
import java.util.regex.Pattern;

/**
 * Rewrites JSON so that Jackson reads it as one type by the rules that all readers share (clients/conformance/reading.json). It
 * is safe for concurrent use.
 */
public final class RowShape {
    private static final JsonFactory LENIENT = JsonFactory.builder().enable(JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS).build();
    private static final Pattern MEANS_NULL = Pattern.compile("\"\\s*((?i:na|#?n/a|null)|\\\\\\\\N)?\\s*\"");
    private static final Pattern FLOAT = Pattern.compile("\"?[-+]?\\d{1,100}(\\.\\d{1,100})?([eE][-+]?\\d\\d?)?\"?");
    private static final Set<Class<?>> INTEGERS = Set.of(Byte.class, Short.class, Integer.class, Long.class, BigInteger.class);
    private static final int WATCHED_ROWS = 1000;
    private static final int DEEPEST = 100;

    /** A part of the type. At most one of {@code element} and {@code names} is set. */
    private static final class Part {
        Part element;
        FieldNames names;
        final Map<String, Part> fields = new HashMap<>();
        /** The fields that are needed numbers, or may contain some. */
        final Map<String, Field> needed = new LinkedHashMap<>();
        boolean holdsNoText;
        boolean isInteger;
    }

    private static final Part ANY = new Part();

    private final Map<JavaType, Part> parts = new HashMap<>();
    private final Spellings spellings = new Spellings();
    private final Part root;
    /** The number of rows in which fields are still looked for. */
    private volatile int unwatched;

    public RowShape(JavaType type) {
        root = partOf(type);
        unwatched = lacksFields() ? WATCHED_ROWS : 0;
    }

    private Part partOf(JavaType type) {
        if (type.isReferenceType()) {
            return partOf(type.getReferencedType());
        } else if (parts.containsKey(type)) {
            return parts.get(type);
        }
        Part part = new Part();
        parts.put(type, part);
        Class<?> boxed = MethodType.methodType(type.getRawClass()).wrap().returnType();
        part.isInteger = INTEGERS.contains(boxed);
        part.holdsNoText = Number.class.isAssignableFrom(boxed) || boxed == Boolean.class || Temporal.class.isAssignableFrom(boxed);
        if (type.isContainerType()) {
            part.element = partOf(type.getContentType());
        } else if (!type.isAbstract() && !type.isEnumType() && !type.isPrimitive() && !type.isTypeOrSubTypeOf(Tuple.class)
                && !Shape.of(boxed).ofJdk) {
            addFields(part, type);
        }
        return part;
    }

    private void addFields(Part part, JavaType type) {
        DeserializationConfig config = Rows.MAPPER.getDeserializationConfig();
        AnnotationIntrospector annotations = config.getAnnotationIntrospector();
        BeanDescription bean = config.introspect(type);
        if (annotations.findDeserializer(bean.getClassInfo()) != null || bean.findAnySetterAccessor() != null
                || bean.findJsonValueAccessor() != null) {
            return; // the class reads the names itself
        }
        part.names = new FieldNames(type.getRawClass().getSimpleName());
        for (BeanPropertyDefinition property : bean.findProperties()) {
            AnnotatedMember member = property.getPrimaryMember();
            if (!property.couldDeserialize() || annotations.findUnwrappingNameTransformer(member) != null) {
                continue;
            }
            String name = property.getName();
            part.names.addField(name);
            spellings.add(name);
            part.fields.put(name, annotations.findDeserializer(member) == null ? partOf(property.getPrimaryType()) : ANY);
            Shape.of(type.getRawClass()).fields.stream().filter(field -> field.getName().equals(property.getInternalName())).findFirst()
                    .filter(field -> isNeeded(field, part.fields.get(name))).ifPresent(field -> part.needed.put(name, field));
            for (PropertyName alias : Objects.requireNonNullElse(annotations.findPropertyAliases(member), List.<PropertyName>of())) {
                part.names.addAlias(alias.getSimpleName(), name);
            }
        }
        annotations.findPropertyIgnoralByName(config, bean.getClassInfo()).getIgnored().forEach(name -> part.names.addAlias(name, name));
    }

    private static boolean isNeeded(Field field, Part part) {
        Class<?> type = field.getType();
        JsonInclude included = field.getAnnotation(JsonInclude.class);
        boolean isNumber = type.isPrimitive() && type != char.class; // a boolean counts as one
        return (included == null || included.value() != JsonInclude.Include.NON_DEFAULT) && part != ANY
                && (isNumber || part.names != null || part.element != null && (part.element.names != null || part.element.element != null));
    }

    /** Like {@link #read}, but also refuses a row that lacks a primitive number, unless the class gives that a value of its own. */
    public <T> T readWhole(byte[] data, int at, int length, TypeInformation.Decoder<T> decoder) throws IOException {
        return read(data, at, length, (row, start, size) -> checked(decoder.decode(row, start, size), row, start, size));
    }

    /** Returns a value that was read from a row with exact names, unless one of its numbers is 0 only because the row lacks it. */
    public <T> T checked(T value, byte[] row, int at, int length) throws IOException {
        if (findZero(root, value, MissingNode.getInstance()) != null) {
            String name = findZero(root, value, Rows.MAPPER.readTree(row, at, length));
            if (name != null) {
                throw new Rows.MismatchException("the field " + name + " is absent, but has a primitive type; check its name, or give it "
                        + "a boxed type, or @JsonInclude(NON_DEFAULT) to read 0 or false", null);
            }
        }
        return value;
    }

    /** Returns the path of a needed number that is 0 in a value and absent from its JSON, or null. */
    private static String findZero(Part part, Object value, JsonNode json) {
        if (value instanceof Optional<?> optional) {
            return findZero(part, optional.orElse(null), json);
        } else if (part.element != null) {
            return findZeroInElements(part.element, value, json);
        }
        for (Map.Entry<String, Field> field : part.needed.entrySet()) {
            Object content = value == null ? null : contentOf(field.getValue(), value);
            String name = field.getKey();
            if (content instanceof Number || content instanceof Boolean) {
                boolean isZero = content instanceof Number number ? number.doubleValue() == 0 : content.equals(false);
                if (isZero && !json.has(name)) {
                    return name;
                }
            } else if (content != null && (json.isMissingNode() || json.has(name))) {
                String inner = findZero(part.fields.get(name), content, json.path(name));
                if (inner != null) {
                    return name + "." + inner;
                }
            }
        }
        return null;
    }

    private static Object contentOf(Field field, Object value) {
        try {
            return field.get(value);
        } catch (IllegalAccessException e) {
            return null; // Jackson could not have set it either
        }
    }

    private static String findZeroInElements(Part element, Object all, JsonNode json) {
        Collection<?> values = all instanceof LinkedHashMap<?, ?> map ? map.values()
                : all instanceof Object[] array ? Arrays.asList(array) : all instanceof List<?> list ? list : List.of();
        Iterator<JsonNode> given = json.elements();
        for (Object value : values) {
            String name = findZero(element, value, given.hasNext() ? given.next() : MissingNode.getInstance());
            if (name != null) {
                return name;
            }
        }
        return null;
    }

    private boolean lacksFields() {
        return parts.values().stream().anyMatch(part -> part.names != null && part.names.lacksFields());
    }

    /** Looks for the fields in the first rows. A missing field is reported when a similar name turns up, or at the end. */
    public void watch(byte[] data, int at, int length) {
        if (unwatched > 0) {
            note(new String(data, at, length, UTF_8));
        }
    }

    /** Reports whether a row may have another spelling of a field's name. */
    public boolean mayBeRespelled(byte[] data, int at, int length) {
        return spellings.hasOther(data, at, length);
    }

    /** Reads a row with a decoder. The row is rewritten only if it has other names, or if the decoder refuses it. */
    public <T> T read(byte[] data, int at, int length, TypeInformation.Decoder<T> decoder) throws IOException {
        watch(data, at, length);
        if (mayBeRespelled(data, at, length)) {
            return readRewritten(data, at, length, decoder);
        }
        try {
            return decoder.decode(data, at, length);
        } catch (JsonProcessingException | CharConversionException | Rows.MismatchException e) {
            return readRewritten(data, at, length, decoder);
        }
    }

    private <T> T readRewritten(byte[] data, int at, int length, TypeInformation.Decoder<T> decoder) throws IOException {
        if (length > 0 && data[at] == 0) {
            throw new IOException("expected JSON, got the magic byte of a Schema Registry; give the source Formats.registry");
        }
        StringBuilder out = new StringBuilder(length);
        append(out, root, UTF_8.newDecoder().decode(ByteBuffer.wrap(data, at, length)).toString().trim(), 0);
        byte[] row = out.toString().getBytes(UTF_8);
        return decoder.decode(row, 0, row.length);
    }

    /** Returns the columns of a row by the names of their fields. */
    Map<String, String> respelled(Map<String, String> columns) throws IOException {
        return root.names == null ? columns : respelled(root.names, columns);
    }

    private synchronized void note(String row) {
        try {
            note(root, row.strip(), 0);
        } catch (IOException e) {
            return; // the row fails when it is read
        }
        unwatched = lacksFields() ? unwatched - 1 : 0;
        if (unwatched <= 0) {
            parts.values().stream().filter(part -> part.names != null).forEach(part -> part.names.reportRest());
        }
    }

    private static void note(Part part, String json, int depth) throws IOException {
        if (!hasMembers(part, json, depth)) {
            return;
        }
        Map<String, String> members = split(json);
        if (part.names != null) {
            part.names.note(members.keySet());
            members = respelled(part.names, members);
        }
        for (Map.Entry<String, String> member : members.entrySet()) {
            note(partOf(part, member.getKey()), member.getValue(), depth + 1);
        }
    }

    private static Part partOf(Part outer, String member) {
        return outer.element != null ? outer.element : outer.fields.getOrDefault(member, ANY);
    }

    private static boolean hasMembers(Part part, String json, int depth) {
        return depth < DEEPEST && (part.element != null && json.startsWith("[")
                || (part.element != null || part.names != null) && json.startsWith("{"));
    }

    /** Appends a value with the names and the notation of a part. A value that does not fit is appended unchanged. */
    private static void append(StringBuilder out, Part part, String json, int depth) throws IOException {
        if (!hasMembers(part, json, depth)) {
            out.append(scalar(part, json));
            return;
        }
        boolean isObject = json.startsWith("{");
        String separator = "";
        out.append(json.charAt(0));
        for (Map.Entry<String, String> member : (part.names == null ? split(json) : respelled(part.names, split(json))).entrySet()) {
            out.append(separator);
            if (isObject) {
                out.append('"').append(JsonStringEncoder.getInstance().quoteAsString(member.getKey())).append("\":");
            }
            append(out, partOf(part, member.getKey()), member.getValue(), depth + 1);
            separator = ",";
        }
        out.append(isObject ? '}' : ']');
    }

    private static String scalar(Part part, String json) {
        if (json.equals("NaN") || json.equals("Infinity") || json.equals("-Infinity")) {
            return '"' + json + '"';
        } else if (part.holdsNoText && MEANS_NULL.matcher(json).matches()) {
            return Rows.NULL;
        } else if (part.isInteger && FLOAT.matcher(json).matches()) {
            BigDecimal number = new BigDecimal(json.replace("\"", "")).stripTrailingZeros();
            return number.scale() > 0 ? json : number.toPlainString();
        }
        return json;
    }

    /** Returns the members of an object by the names of their fields. An exact name wins over other spellings. */
    private static Map<String, String> respelled(FieldNames names, Map<String, String> members) throws IOException {
        Map<String, String> named = new LinkedHashMap<>();
        for (Map.Entry<String, String> member : members.entrySet()) {
            String name = member.getKey();
            String field = names.fieldOf(name);
            if (field == null || !names.fills(name, field, members)) {
                named.put(name, member.getValue());
            } else if (named.put(field, member.getValue()) != null) {
                throw new Rows.MismatchException("two columns differ only in how the name " + field + " is spelled", null);
            }
        }
        return named;
    }

    /** Returns the JSON text of each member of an object, or of each element of an array by its index. */
    private static Map<String, String> split(String json) throws IOException {
        Map<String, String> members = new LinkedHashMap<>();
        try (JsonParser in = LENIENT.createParser(json.toCharArray())) {
            in.nextToken();
            for (JsonToken token = in.nextValue(); !token.isStructEnd(); token = in.nextValue()) {
                String name = json.startsWith("{") ? in.currentName() : String.valueOf(members.size());
                int start = (int) in.currentTokenLocation().getCharOffset();
                in.skipChildren().finishToken();
                members.put(name, json.substring(start, (int) in.currentLocation().getCharOffset()));
            }
            if (in.nextToken() != null) {
                throw new IOException("expected the end of the JSON, got more text");
            }
        }
        return members;
    }
}
