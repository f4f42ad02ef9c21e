package io.holdfast.types;

import static io.holdfast.types.JsonText.require;
import static java.lang.invoke.MethodType.methodType;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import com.fasterxml.jackson.databind.ser.BeanSerializer;
import io.holdfast.runtime.Shape;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.*;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * Reads and writes the most common JSON in a fraction of Jackson's time, with the same results. It handles records and classes
 * without annotations, whose fields are numbers, texts, enums, arrays, lists or such classes. It gives up on anything else, so
 * all errors come from Jackson.
 */
final class QuickJson {
    /** Reads and writes the non-null values of a type. */
    private record Codec(Function<JsonText, Object> reader, BiConsumer<JsonText, Object> writer) {
        Object read(JsonText in) {
            return in.takeNull() ? null : reader.apply(in);
        }

        void write(JsonText out, Object value) {
            if (value == null) {
                out.writeNull();
            } else {
                writer.accept(out, value);
            }
        }
    }

    /**
     * A field, with its name in quotes. A field of a record has no setter; {@code index} is the field's position in the record.
     */
    private record Member(byte[] name, Codec codec, boolean primitive, MethodHandle getter, MethodHandle setter, int index) {}

    private static final Codec LONG = new Codec(JsonText::readLong, (out, value) -> out.writeLong((Long) value));
    private static final Codec INT = new Codec(in -> Math.toIntExact(in.readLong()), (out, value) -> out.writeLong((Integer) value));
    private static final Codec DOUBLE = new Codec(JsonText::readDouble, (out, value) -> out.writeDouble((Double) value));
    private static final Codec BOOLEAN = new Codec(JsonText::readBoolean, (out, value) -> out.writeBoolean((Boolean) value));
    private static final Map<Class<?>, Codec> SCALARS = Map.of(long.class, LONG, Long.class, LONG, int.class, INT, Integer.class, INT,
            double.class, DOUBLE, Double.class, DOUBLE, boolean.class, BOOLEAN, Boolean.class, BOOLEAN,
            String.class, new Codec(JsonText::readString, (out, value) -> out.writeString((String) value)));
    private static final MethodHandles.Lookup LOOKUP = MethodHandles.lookup();
    private static final int NESTING = 8;
    /** The number of values that go straight to Jackson after this codec has given up on one. Trying and giving up costs time. */
    private static final int PAUSE = 4;

    /** The codec, or null for a type that only Jackson handles. */
    private final Codec codec;
    /**
     * The number of reads that still go straight to Jackson. This field and the next two are only hints, so data races on them
     * are harmless.
     */
    private int readPause;
    private int writePause;
    private int capacity = 64;

    QuickJson(JavaType type) {
        Codec made;
        try {
            made = ofObject(type, 0);
        } catch (ReflectiveOperationException | JsonMappingException | RuntimeException e) {
            made = null;
        }
        codec = made;
    }

    /** Reads a value, or returns null if Jackson must read it. */
    Object read(byte[] data, int at, int length) {
        if (codec == null || readPause > 0 && readPause-- > 0) {
            return null;
        }
        try {
            JsonText in = new JsonText(data, at, length);
            Object value = codec.reader.apply(in);
            return in.isAtEnd() ? value : null;
        } catch (RuntimeException e) {
            readPause = PAUSE;
            return null;
        }
    }

    /** Writes a value, or returns null if Jackson must write it. */
    byte[] write(Object value) {
        if (codec == null || writePause > 0 && writePause-- > 0) {
            return null;
        }
        try {
            JsonText out = new JsonText(capacity);
            codec.writer.accept(out, value);
            byte[] json = out.written();
            if (json.length > capacity || json.length < capacity / 4) {
                capacity = 2 * json.length;
            }
            return json;
        } catch (RuntimeException e) {
            writePause = PAUSE;
            return null;
        }
    }

    private static Codec of(JavaType declared, int nesting) throws ReflectiveOperationException, JsonMappingException {
        Class<?> type = declared.getRawClass();
        require(nesting <= NESTING); // this also stops at a recursive class
        if (SCALARS.containsKey(type)) {
            return SCALARS.get(type);
        } else if (type.isEnum()) {
            return ofEnum(type);
        } else if (type == List.class || type == ArrayList.class) {
            return ofList(of(declared.getContentType(), nesting + 1));
        } else if (type.isArray() && !type.getComponentType().isPrimitive()) {
            Codec list = ofList(of(declared.getContentType(), nesting + 1));
            Object[] empty = (Object[]) Array.newInstance(type.getComponentType(), 0);
            return new Codec(in -> ((List<?>) list.reader.apply(in)).toArray(empty), (out, value) -> {
                require(value.getClass() == type);
                list.writer.accept(out, Arrays.asList((Object[]) value));
            });
        }
        return ofObject(declared, nesting);
    }

    private static Codec ofEnum(Class<?> type) {
        require(!Plain.hasJacksonAnnotation(type));
        Map<String, Object> constants = new HashMap<>();
        Arrays.stream(type.getEnumConstants()).forEach(constant -> constants.put(((Enum<?>) constant).name(), constant));
        return new Codec(in -> Objects.requireNonNull(constants.get(in.readString())),
                (out, value) -> out.writeString(((Enum<?>) type.cast(value)).name()));
    }

    private static Codec ofList(Codec element) {
        return new Codec(in -> {
            List<Object> all = new ArrayList<>();
            for (boolean more = in.begin('[', ']'); more; more = in.more(']')) {
                all.add(element.read(in));
            }
            return all;
        }, (out, value) -> {
            require(value.getClass().getClassLoader() == null); // a program's own list class may have annotations
            out.writeBegin('[');
            int count = 0;
            for (Object each : (List<?>) value) {
                if (count++ > 0) {
                    out.write(',');
                }
                element.write(out, each);
            }
            out.writeEnd(']');
        });
    }

    /** Returns the codec of an object. Jackson determines the object's members and their order. */
    private static Codec ofObject(JavaType declared, int nesting) throws ReflectiveOperationException, JsonMappingException {
        Class<?> type = declared.getRawClass();
        Shape shape = Shape.of(type);
        require(!declared.isContainerType() && !declared.isAbstract() && Plain.hasPlainFields(type) && !Plain.hasJacksonAnnotation(type));
        JsonSerializer<?> serializer = Json.MAPPER.getSerializerProviderInstance().findValueSerializer(declared);
        require(serializer.getClass() == BeanSerializer.class && shape.fields.size() <= Long.SIZE);
        List<Member> members = new ArrayList<>();
        for (Iterator<?> properties = serializer.properties(); properties.hasNext();) {
            BeanPropertyWriter property = (BeanPropertyWriter) properties.next();
            Field field = shape.fields.stream().filter(each -> each.getName().equals(property.getName())).findAny().orElseThrow();
            MethodHandle getter = property.getMember().getMember() instanceof Method accessor ? LOOKUP.unreflect(accessor)
                    : LOOKUP.unreflectGetter(field);
            MethodHandle setter = type.isRecord() ? null
                    : LOOKUP.unreflectSetter(field).asType(methodType(void.class, Object.class, Object.class));
            members.add(new Member(Json.MAPPER.getNodeFactory().textNode(field.getName()).toString().getBytes(UTF_8),
                    of(Plain.typeOf(field, declared), nesting + 1), field.getType().isPrimitive(),
                    getter.asType(methodType(Object.class, Object.class)), setter, shape.fields.indexOf(field)));
        }
        require(members.size() == shape.fields.size());
        Bean bean = new Bean(type, members.toArray(Member[]::new));
        return new Codec(bean::read, bean::write);
    }

    /** A record, or a class with a constructor without arguments. */
    private static final class Bean {
        private final Class<?> type;
        private final Member[] members;
        /** For a record, the constructor that takes its components. It is null for other classes. */
        private final MethodHandle make;
        /** For a record, the values of components that the JSON omits. It is null for other classes. */
        private final Object[] defaults;

        Bean(Class<?> type, Member[] members) throws IllegalAccessException {
            this.type = type;
            this.members = members;
            MethodHandle constructor = Shape.of(type).constructor(LOOKUP);
            make = constructor.asSpreader(Object[].class, constructor.type().parameterCount())
                    .asType(methodType(Object.class, Object[].class));
            defaults = !type.isRecord() ? null
                    : constructor.type().parameterList().stream().map(part -> Array.get(Array.newInstance(part, 1), 0)).toArray();
        }

        Object read(JsonText in) {
            try {
                Object[] components = defaults == null ? null : defaults.clone();
                Object value = defaults == null ? (Object) make.invokeExact(components) : null;
                long seen = 0;
                int next = 0;
                for (boolean more = in.begin('{', '}'); more; more = in.more('}')) {
                    int found = find(in, next);
                    if (found < 0) {
                        in.skipMember();
                        continue;
                    }
                    Member member = members[found];
                    require((seen & 1L << found) == 0 && in.take(':'));
                    seen |= 1L << found;
                    next = found + 1;
                    Object content = member.primitive ? member.codec.reader.apply(in) : member.codec.read(in);
                    if (components == null) {
                        member.setter.invokeExact(value, content);
                    } else {
                        components[member.index] = content;
                    }
                }
                return components == null ? value : (Object) make.invokeExact(components);
            } catch (Throwable e) {
                throw givenUp(e);
            }
        }

        /**
         * Consumes the name of a member, and returns the member's index or -1. Members usually come in order, so the search
         * starts with member {@code next}.
         */
        private int find(JsonText in, int next) {
            for (int i = next; i < next + members.length; i++) {
                int index = i < members.length ? i : i - members.length;
                if (in.take(members[index].name)) {
                    return index;
                }
            }
            return -1;
        }

        void write(JsonText out, Object value) {
            require(value.getClass() == type);
            out.writeBegin('{');
            try {
                for (int i = 0; i < members.length; i++) {
                    if (i > 0) {
                        out.write(',');
                    }
                    out.write(members[i].name);
                    out.write(':');
                    members[i].codec.write(out, (Object) members[i].getter.invokeExact(value));
                }
            } catch (Throwable e) {
                throw givenUp(e);
            }
            out.writeEnd('}');
        }

        /** Gives up after an exception from a constructor or an accessor, which Jackson will run into again. */
        private static RuntimeException givenUp(Throwable thrown) {
            if (thrown instanceof VirtualMachineError error) {
                throw error;
            }
            return JsonText.UNUSUAL;
        }
    }
}
