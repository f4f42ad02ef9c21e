package io.holdfast.types;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Map.entry;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.PropertyName;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.introspect.AnnotatedMember;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.lang.annotation.Annotation;
import java.lang.invoke.MethodType;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.time.*;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/** Describes a JSON type field by field, so that the cluster can compare versions of a state (docs/internals/protocol.md, 5.15). */
final class Schemas {
    /** The cluster refuses a longer schema. */
    private static final int MAX_BYTES = 16 << 10;
    /** A type with more parts could not fit anyway. */
    private static final int MAX_PARTS = 2000;
    private static final Map<Class<?>, String> SCALARS = Map.ofEntries(entry(Boolean.class, "bool"), entry(Byte.class, "int8"),
            entry(Short.class, "int16"), entry(Integer.class, "int32"), entry(Long.class, "int64"), entry(Float.class, "float32"),
            entry(Double.class, "float64"), entry(BigDecimal.class, "decimal"), entry(String.class, "string"),
            entry(byte[].class, "bytes"), entry(UUID.class, "uuid"), entry(LocalDate.class, "date"), entry(LocalTime.class, "time"),
            entry(LocalDateTime.class, "datetime"), entry(Instant.class, "timestamp"), entry(OffsetDateTime.class, "timestamp"),
            entry(ZonedDateTime.class, "timestamp"), entry(Duration.class, "duration"));
    private static final Set<Class<?>> BOXES =
            Set.of(Boolean.class, Byte.class, Short.class, Integer.class, Long.class, Float.class, Double.class);
    /** With these annotations, the fields of a class no longer say what is stored. */
    private static final List<Class<? extends Annotation>> OWN_ENCODINGS =
            List.of(JsonSerialize.class, JsonDeserialize.class, JsonTypeInfo.class, JsonFormat.class);

    /** The classes whose fields are in a schema of this program, so that the cluster refuses a version that loses one. */
    private static final Set<Class<?>> COMPARED = ConcurrentHashMap.newKeySet();

    private final Set<Class<?>> described = new HashSet<>();
    /** The types that are being described, so that a recursive type ends. */
    private final Set<JavaType> enclosing = new HashSet<>();
    private int left = MAX_PARTS;

    private Schemas() {}

    /** Returns the schema of a type, or "" if the type declares nothing or is too large. */
    static String of(Type type) {
        return of(type, null);
    }

    /** Like {@link #of(Type)}, for values that are stored with the name of their class unless that name is null. */
    static String of(Type type, String className) {
        Schemas schemas = new Schemas();
        ObjectNode schema = schemas.value(Json.MAPPER.constructType(type));
        if (className != null && !schema.equals(typed("any"))) {
            schema.put("class", className);
        }
        String text = schema.toString();
        boolean fits = schemas.left > 0 && text.getBytes(UTF_8).length <= MAX_BYTES;
        if (fits) {
            COMPARED.addAll(schemas.described);
        }
        return fits && !schema.equals(typed("any")) ? text : "";
    }

    /**
     * Throws if a stored value has a field that its class has lost, and nobody has accepted that. The cluster compares only
     * declared classes, and so knows nothing of a subclass, or of a class behind an interface.
     */
    static void checkLostField(Class<?> type, String name) throws IOException {
        JsonIgnoreProperties ignored = type.getAnnotation(JsonIgnoreProperties.class);
        if (COMPARED.contains(type) || ignored != null && (ignored.ignoreUnknown() || List.of(ignored.value()).contains(name))) {
            return;
        }
        throw new IOException("a stored " + type.getName() + " has the field " + name + ", which the class no longer has. If the field "
                + "was renamed, give it @JsonAlias(\"" + name + "\"). To drop it, give the class @JsonIgnoreProperties(\"" + name + "\")");
    }

    /** Returns the schema of a map state from those of its keys and values, or "" if neither is known or it is too large. */
    static String ofMap(String key, String element) {
        String unknown = "{\"type\":\"any\"}";
        String text = "{\"type\":\"map\",\"key\":" + (key.isEmpty() ? unknown : key) + ",\"element\":"
                + (element.isEmpty() ? unknown : element) + "}";
        return key.isEmpty() && element.isEmpty() || text.getBytes(UTF_8).length > MAX_BYTES ? "" : text;
    }

    private static ObjectNode typed(String type) {
        return Json.MAPPER.createObjectNode().put("type", type);
    }

    private ObjectNode value(JavaType type) {
        left--;
        if (left <= 0 || !enclosing.add(type)) {
            return typed("any");
        }
        ObjectNode schema = describe(type);
        enclosing.remove(type);
        return schema;
    }

    private ObjectNode describe(JavaType type) {
        Class<?> boxed = MethodType.methodType(type.getRawClass()).wrap().returnType();
        if (SCALARS.containsKey(boxed)) {
            return typed(SCALARS.get(boxed));
        } else if (type.isEnumType()) {
            return enumeration(boxed);
        } else if (type.isMapLikeType()) {
            ObjectNode map = typed("map").set("key", value(type.getKeyType()));
            return map.set("element", value(type.getContentType()));
        } else if (type.isContainerType()) {
            return typed(type.isTypeOrSubTypeOf(Set.class) ? "set" : "list").set("element", value(type.getContentType()));
        } else if (type.isTypeOrSubTypeOf(Tuple.class)) {
            return tuple(type);
        } else if (boxed.getName().startsWith("java.") || Modifier.isAbstract(boxed.getModifiers())) {
            return typed("any");
        }
        return object(type);
    }

    private static ObjectNode enumeration(Class<?> type) {
        ObjectNode schema = typed("string");
        ArrayNode symbols = schema.putArray("symbols");
        for (Object constant : type.getEnumConstants()) {
            var stored = Json.MAPPER.valueToTree(constant);
            if (!stored.isTextual()) {
                return typed("any");
            }
            symbols.add(stored);
        }
        return schema;
    }

    private ObjectNode tuple(JavaType type) {
        described.add(type.getRawClass());
        ObjectNode schema = typed("tuple");
        ArrayNode fields = schema.putArray("fields");
        type.getBindings().getTypeParameters().forEach(part -> fields.add(value(part)));
        return fields.isEmpty() ? typed("any") : schema;
    }

    private ObjectNode object(JavaType type) {
        BeanDescription bean = Json.MAPPER.getSerializationConfig().introspect(type);
        if (bean.findJsonValueAccessor() != null || hasOwnEncoding(bean.getClassAnnotations()::has)) {
            return typed("any");
        }
        described.add(type.getRawClass());
        ObjectNode schema = typed("object");
        ArrayNode fields = schema.putArray("fields");
        bean.findProperties().stream().filter(BeanPropertyDefinition::couldSerialize).forEach(property -> fields.add(field(property)));
        return schema;
    }

    private ObjectNode field(BeanPropertyDefinition property) {
        AnnotatedMember member = property.getPrimaryMember();
        ObjectNode schema = hasOwnEncoding(member::hasAnnotation) ? typed("any") : value(member.getType());
        schema.put("name", property.getName());
        if (BOXES.contains(member.getRawType())) { // only here does a change of type turn null into another value
            schema.put("nullable", true);
        }
        List<PropertyName> aliases = Json.MAPPER.getSerializationConfig().getAnnotationIntrospector().findPropertyAliases(member);
        if (aliases != null) {
            ArrayNode formerly = schema.putArray("formerly");
            aliases.forEach(alias -> formerly.add(alias.getSimpleName()));
        }
        return schema;
    }

    private static boolean hasOwnEncoding(Predicate<Class<? extends Annotation>> has) {
        return OWN_ENCODINGS.stream().anyMatch(has);
    }
}
