package io.holdfast.runtime;

import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import io.holdfast.types.Tuple;
import java.lang.invoke.MethodType;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.stream.Stream;

/** The columns that the fields of a class stand for. */
public final class RowColumns {
    private static final Map<Class<?>, String> SQL_TYPES = Map.ofEntries(Map.entry(Boolean.class, "BOOLEAN"),
            Map.entry(Byte.class, "TINYINT"), Map.entry(Short.class, "SMALLINT"), Map.entry(Integer.class, "INT"),
            Map.entry(Long.class, "BIGINT"), Map.entry(Float.class, "FLOAT"), Map.entry(Double.class, "DOUBLE"),
            Map.entry(BigDecimal.class, "DECIMAL"), Map.entry(BigInteger.class, "DECIMAL"), Map.entry(byte[].class, "BYTES"),
            Map.entry(ByteBuffer.class, "BYTES"), Map.entry(char[].class, "STRING"), Map.entry(UUID.class, "UUID"));

    private RowColumns() {}

    /** Returns the columns in the notation of Flink SQL, or an empty text for a type without named fields. */
    public static String declaration(Type type) {
        return declaration(Rows.MAPPER.constructType(type), List.of());
    }

    /** Warns about each duration in the rows of a query's input. */
    public static void warnOfDurations(String input, Type type) {
        of(Rows.MAPPER.constructType(type)).forEach((name, field) -> {
            if (field.hasRawClass(java.time.Duration.class)) {
                Warnings.once("a query sees the duration " + input + "." + name + " as text; cast it to interval to compare or sort it");
            }
        });
    }

    /** Returns the type of each column, keyed by column name and in field order. */
    static Map<String, JavaType> of(JavaType type) {
        Map<String, JavaType> columns = new LinkedHashMap<>();
        if (type.isContainerType() || type.isEnumType() || type.isAbstract() || type.isTypeOrSubTypeOf(Tuple.class)
                || Shape.of(type.getRawClass()).ofJdk) {
            return columns;
        }
        BeanDescription bean = Rows.MAPPER.getSerializationConfig().introspect(type);
        if (bean.findJsonValueAccessor() == null) {
            // Jackson moves a renamed field to the end, which would shift the columns of a file without a header.
            List<String> order = new ArrayList<>(List.of(Objects.requireNonNullElse(Rows.MAPPER.getSerializationConfig()
                    .getAnnotationIntrospector().findSerializationPropertyOrder(bean.getClassInfo()), new String[0])));
            bean.getClassInfo().fields().forEach(field -> order.add(field.getName()));
            bean.findProperties().stream().filter(BeanPropertyDefinition::couldSerialize)
                    .sorted(Comparator.comparingInt(p -> order.indexOf(order.contains(p.getName()) ? p.getName() : p.getInternalName())))
                    .forEach(property -> columns.put(property.getName(), property.getPrimaryType()));
        }
        return columns;
    }

    /** Returns the declaration of a type. {@code outer} lists the types that contain this type. */
    private static String declaration(JavaType type, List<JavaType> outer) {
        StringJoiner all = new StringJoiner(", ");
        of(type).forEach((name, field) -> all.add("`" + name.replace("`", "``") + "` " + sqlType(field, within(outer, type))
                + (field.isPrimitive() ? " NOT NULL" : "")));
        return all.toString();
    }

    private static String sqlType(JavaType type, List<JavaType> outer) {
        Class<?> boxed = MethodType.methodType(type.getRawClass()).wrap().returnType();
        String scalar = SQL_TYPES.getOrDefault(boxed, RowTimes.MODULE.sqlTypes.get(boxed));
        if (scalar != null) {
            return scalar;
        } else if (type.isReferenceType()) {
            return sqlType(type.getReferencedType(), outer);
        } else if (outer.contains(type) || type.isTypeOrSubTypeOf(Tuple.class) || type.isJavaLangObject() && outer.size() > 1) {
            return "JSON";
        } else if (type.isContainerType()) {
            return (type.isMapLikeType() ? "MAP<STRING, " : "ARRAY<") + sqlType(type.getContentType(), within(outer, type)) + ">";
        }
        String fields = declaration(type, outer);
        return fields.isEmpty() ? "STRING" : "ROW<" + fields + ">";
    }

    private static List<JavaType> within(List<JavaType> outer, JavaType type) {
        return Stream.concat(outer.stream(), Stream.of(type)).toList();
    }
}
