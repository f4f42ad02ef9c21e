package io.holdfast.types;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonAutoDetect;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.ser.std.StdDelegatingSerializer;
import com.fasterxml.jackson.databind.type.CollectionType;
import com.fasterxml.jackson.databind.type.MapType;
import com.fasterxml.jackson.databind.util.StdConverter;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import io.holdfast.runtime.Copier;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.*;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Encodes values as JSON of their fields. This is a separate class, so that programs without JSON never load Jackson. */
final class Json {
    static final ObjectMapper MAPPER = JsonMapper.builder()
            .visibility(PropertyAccessor.ALL, JsonAutoDetect.Visibility.NONE)
            .visibility(PropertyAccessor.FIELD, JsonAutoDetect.Visibility.ANY)
            .visibility(PropertyAccessor.CREATOR, JsonAutoDetect.Visibility.ANY)
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .disable(SerializationFeature.FAIL_ON_EMPTY_BEANS, SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
            .addModules(new JavaTimeModule(), new SimpleModule().setSerializerModifier(new WithoutComparators()))
            .build();
    /** The prefix of a value in the {@link Exact} encoding. The space marks extended JSON (docs/internals/protocol.md, 5.9). */
    private static final byte[] MARK = " {\"$java\":".getBytes(UTF_8);

    /** Refuses a collection with a comparator, which would come back in another order. */
    private static final class WithoutComparators extends BeanSerializerModifier {
        private static final StdConverter<Object, Object> CHECK = new StdConverter<>() {
            @Override
            public Object convert(Object all) {
                if (comparatorOf(all) != null) {
                    throw new IllegalArgumentException("a " + all.getClass().getSimpleName() + " would lose its comparator: "
                            + "make its elements Comparable, or give the type an encoding with TypeInformation.of");
                }
                return all;
            }
        };

        @Override
        public JsonSerializer<?> modifyCollectionSerializer(SerializationConfig config, CollectionType type, BeanDescription bean,
                JsonSerializer<?> serializer) {
            return checked(type, serializer);
        }

        @Override
        public JsonSerializer<?> modifyMapSerializer(SerializationConfig config, MapType type, BeanDescription bean,
                JsonSerializer<?> serializer) {
            return checked(type, serializer);
        }

        private static JsonSerializer<?> checked(JavaType type, JsonSerializer<?> serializer) {
            boolean sorted = Stream.of(SortedSet.class, SortedMap.class, PriorityQueue.class).anyMatch(type::isTypeOrSubTypeOf);
            return sorted ? new StdDelegatingSerializer(CHECK, type, serializer) : serializer;
        }
    }

    /** Notices a member of stored JSON for which its class has no field. */
    private static final class LostFields extends DeserializationProblemHandler {
        @Override
        public boolean handleUnknownProperty(DeserializationContext context, JsonParser in, JsonDeserializer<?> reader, Object bean,
                String name) throws IOException {
            Class<?> type = bean instanceof Class<?> itself ? itself : bean.getClass();
            if (in != null && in.currentToken() == JsonToken.VALUE_NULL || WRITTEN.get(type).contains(name)) {
                return false;
            }
            Schemas.checkLostField(type, name);
            return false;
        }
    }

    /** The names that each class writes. It may compute some of them, and not read those. */
    private static final ClassValue<List<String>> WRITTEN = new ClassValue<>() {
        @Override
        protected List<String> computeValue(Class<?> type) {
            return MAPPER.getSerializationConfig().introspect(MAPPER.constructType(type)).findProperties().stream()
                    .map(BeanPropertyDefinition::getName).toList();
        }
    };

    private final ObjectReader reader;
    private final ObjectReader storedReader;
    private final Predicate<Object> plain;
    /** The copier, or null until the first copy. Many types never need one. */
    private volatile Copier copier;
    /** The fast codec, or null until the first value. */
    private volatile QuickJson quick;
    /** The reader for sources, or null until the first record. */
    private volatile SourceJson source;

    private Json(JavaType type) {
        reader = MAPPER.readerFor(type);
        storedReader = reader.withHandler(new LostFields());
        plain = Plain.test(type);
    }

    @SuppressWarnings("unchecked")
    static <T> TypeInformation<T> of(Type type) {
        Json json = new Json(MAPPER.constructType(type));
        TypeInformation<T> made = new TypeInformation<>("json", type, json::write, (data, at, length) -> (T) json.read(data, at, length),
                json::encode, (data, at, length) -> (T) json.decode(data, at, length), json::copy);
        made.originals = (data, at, length) -> json.source().readOriginal(data, at, length, type);
        made.ofSources = (data, at, length) -> (T) json.source().read(data, at, length);
        return made;
    }

    private QuickJson quick() {
        if (quick == null) {
            quick = new QuickJson(reader.getValueType());
        }
        return quick;
    }

    private SourceJson source() {
        if (source == null) {
            source = new SourceJson(reader.getValueType());
        }
        return source;
    }

    private byte[] write(Object value) throws IOException {
        byte[] json = quick().write(value);
        return json != null ? json : MAPPER.writeValueAsBytes(value);
    }

    private Object read(byte[] data, int at, int length) throws IOException {
        Object value = quick().read(data, at, length);
        return value != null ? value : reader.readValue(data, at, length);
    }

    private Object copy(Object value, Copier.Room room) {
        if (copier == null) {
            copier = Copiers.of(reader.getValueType());
        }
        return copier.copy(value, room);
    }

    static Comparator<?> comparatorOf(Object all) {
        return all instanceof SortedSet<?> set ? set.comparator() : all instanceof SortedMap<?, ?> map ? map.comparator()
                : all instanceof PriorityQueue<?> queue ? queue.comparator() : null;
    }

    private byte[] encode(Object value, Form form) throws IOException {
        byte[] json;
        try {
            json = write(value);
        } catch (JsonMappingException refused) {
            if (form != Form.EXACT) {
                throw refused;
            }
            try {
                return marked(value, null);
            } catch (Loss loss) {
                throw Tagged.refusal(value, loss);
            }
        }
        Loss loss = form == Form.UNCHECKED || plain.test(value) ? null : lossOf(value, json);
        try {
            if (loss != null && form == Form.EXACT) {
                return marked(value, json);
            }
        } catch (Loss stillLost) {
            loss = stillLost;
        }
        if (loss != null) {
            loss.report(value, form);
        }
        return json;
    }

    private Loss lossOf(Object value, byte[] json) {
        try {
            return Loss.between(value, reader.readValue(json));
        } catch (IOException | RuntimeException e) {
            return new Loss("Jackson cannot read it back, as happens without a constructor that has no arguments");
        }
    }

    /**
     * Writes a value in the {@link Exact} encoding. For an object, the plain JSON fields are appended too, so that other
     * languages and older releases still find those fields.
     */
    private static byte[] marked(Object value, byte[] json) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes(MARK);
        out.writeBytes(Exact.encode(value));
        if (json != null && json.length > 2 && json[0] == '{' && !(value instanceof Map<?, ?>)) {
            out.write(',');
            out.write(json, 1, json.length - 1);
        } else {
            out.write('}');
        }
        return out.toByteArray();
    }

    private Object decode(byte[] data, int at, int length) throws IOException {
        boolean marked = length > MARK.length && data[at] == ' ' && Arrays.equals(data, at, at + MARK.length, MARK, 0, MARK.length);
        if (marked) {
            return Exact.decode(data, at + MARK.length, length - MARK.length);
        }
        Object value = quick().readAll(data, at, length);
        return value != null ? value : storedReader.readValue(data, at, length);
    }

    /**
     * Returns the type of a generic class with these arguments. If JSON cannot hold one of the arguments, the values are tagged
     * instead.
     */
    static <T> TypeInformation<T> of(Class<?> generic, TypeInformation<?>... arguments) {
        if (Arrays.stream(arguments).anyMatch(argument -> argument.javaType == null)) {
            return TypeInformation.ofType(Object.class);
        }
        JavaType[] types = Arrays.stream(arguments).map(type -> MAPPER.constructType(type.javaType)).toArray(JavaType[]::new);
        return of(MAPPER.getTypeFactory().constructParametricType(generic, types));
    }
}
