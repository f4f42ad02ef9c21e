package io.holdfast.types;

import static io.holdfast.types.JsonText.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import com.fasterxml.jackson.databind.ser.BeanSerializer;
import io.holdfast.runtime.Original;
import io.holdfast.runtime.Shape;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.*;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * Reads and writes the most common JSON in a fraction of Jackson's time, with the same results. It handles records and classes
 * without annotations, whose fields are numbers, texts, enums, arrays, lists or such classes. It gives up on anything else, so
 * all errors come from Jackson.
 */
final class QuickJson {
    /**
     * Reads and writes the non-null values of a type. {@code matcher} compares an object or a list with the content that its
     * reader has noted. It is null for immutable values, which are their own content.
     */
    private record Codec(Function<JsonText, Object> reader, BiConsumer<JsonText, Object> writer, BiPredicate<Object, Object> matcher) {
        Codec(Function<JsonText, Object> reader, BiConsumer<JsonText, Object> writer) {
            this(reader, writer, null);
        }

        /** Returns the content of the value that was just read. */
        Object contentOf(Object value, JsonText in) {
            return matcher == null || value == null ? value : in.content;
        }

        boolean matches(Object value, Object content) {
            return matcher == null || value == null || content == null ? Objects.equals(value, content)
                    : matcher.test(value, content);
        }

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

    /** The types whose values are kept as bits, and all others. */
    private enum Kind { LONG, INT, DOUBLE, BOOLEAN, OTHER }

    /** A field, with its name in quotes. {@code index} is its position in {@link Shape#fields}. */
    private record Member(byte[] name, JsonText.Label label, Codec codec, Kind kind, int index) {}

    /** What the JSON said about the fields of an object, in the arrays of {@link FieldArrays}. */
    private record Content(long[] numbers, Object[] parts) {}

    /** An original. Its content is null if the record has members that the type lacks, and that no later step should get. */
    private record Parsed(Object value, int size, Type javaType, Codec codec, Object content) implements Original {
        @Override
        public boolean encodes(Object other, TypeInformation<?> type) {
            try {
                return content != null && javaType.equals(type.javaType) && codec.matches(other, content);
            } catch (JsonText.Unusual e) { // an accessor has thrown, and will do so again when the value is encoded
                return false;
            }
        }
    }

    private static final Codec LONG = new Codec(JsonText::readLong, (out, value) -> out.writeLong((Long) value));
    private static final Codec INT = new Codec(in -> Math.toIntExact(in.readLong()), (out, value) -> out.writeLong((Integer) value));
    private static final Codec DOUBLE = new Codec(JsonText::readDouble, (out, value) -> out.writeDouble((Double) value));
    private static final Codec BOOLEAN = new Codec(JsonText::readBoolean, (out, value) -> out.writeBoolean((Boolean) value));
    private static final Map<Class<?>, Codec> SCALARS = Map.of(long.class, LONG, Long.class, LONG, int.class, INT, Integer.class, INT,
            double.class, DOUBLE, Double.class, DOUBLE, boolean.class, BOOLEAN, Boolean.class, BOOLEAN,
            String.class, new Codec(JsonText::readString, (out, value) -> out.writeString((String) value)));
    private static final Map<Class<?>, Kind> KINDS =
            Map.of(long.class, Kind.LONG, int.class, Kind.INT, double.class, Kind.DOUBLE, boolean.class, Kind.BOOLEAN);
    private static final MethodHandles.Lookup LOOKUP = MethodHandles.lookup();
    private static final int NESTING = 8;
    /** Larger records are encoded again, so that the limit on the size of a value never applies to a record's white space. */
    private static final int ORIGINAL_BYTES = 1 << 20;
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
        return read(new JsonText(data, at, length));
    }

    /** Like {@link #read}, but also returns null if the text lacks a number, which a source may refuse. */
    Object readRecord(byte[] data, int at, int length) {
        JsonText in = new JsonText(data, at, length);
        Object value = read(in);
        return in.lacksNumber ? null : value;
    }

    /** Like {@link #read}, but also returns null if the text has members that the type lacks. */
    Object readAll(byte[] data, int at, int length) {
        JsonText in = new JsonText(data, at, length);
        Object value = read(in);
        return in.skipped ? null : value;
    }

    /**
     * Reads a value and notes its content, or returns null if Jackson must read it. If the text has members that the type lacks,
     * {@code maySkip} says whether that is right.
     */
    Original readOriginal(byte[] data, int at, int length, Type javaType, BooleanSupplier maySkip) {
        JsonText in = new JsonText(data, at, length);
        Object value = read(in);
        if (value == null || in.lacksNumber || in.skipped && !maySkip.getAsBoolean()) {
            return null;
        }
        return new Parsed(value, length, javaType, codec, in.skipped || length > ORIGINAL_BYTES ? null : in.content);
    }

    private Object read(JsonText in) {
        if (codec == null || readPause > 0 && readPause-- > 0) {
            return null;
        }
        try {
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
            }, (value, content) -> value.getClass() == type
                    && list.matcher.test(new ArrayList<>(Arrays.asList((Object[]) value)), content));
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
            List<Object> contents = new ArrayList<>();
            for (boolean more = in.begin('[', ']'); more; more = in.more(']')) {
                Object each = element.read(in);
                all.add(each);
                contents.add(element.contentOf(each, in));
            }
            in.content = contents;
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
        }, (value, content) -> {
            List<?> all = (List<?>) value;
            List<?> contents = (List<?>) content;
            boolean same = value.getClass() == ArrayList.class && all.size() == contents.size();
            for (int i = 0; same && i < contents.size(); i++) {
                same = element.matches(all.get(i), contents.get(i));
            }
            return same;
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
        MethodHandle[] getters = new MethodHandle[shape.fields.size()];
        for (Iterator<?> properties = serializer.properties(); properties.hasNext();) {
            BeanPropertyWriter property = (BeanPropertyWriter) properties.next();
            Field field = shape.fields.stream().filter(each -> each.getName().equals(property.getName())).findAny().orElseThrow();
            int index = shape.fields.indexOf(field);
            getters[index] = property.getMember().getMember() instanceof Method accessor ? LOOKUP.unreflect(accessor)
                    : LOOKUP.unreflectGetter(field);
            byte[] name = Json.MAPPER.getNodeFactory().textNode(field.getName()).toString().getBytes(UTF_8);
            members.add(new Member(name, JsonText.Label.of(name), of(Plain.typeOf(field, declared), nesting + 1),
                    KINDS.getOrDefault(field.getType(), Kind.OTHER), index));
        }
        require(members.size() == shape.fields.size());
        Bean bean = new Bean(type, members.toArray(Member[]::new), new FieldArrays(type, getters));
        return new Codec(bean::read, bean::write, bean::matches);
    }

    /** A record, or a class with a constructor without arguments. */
    private static final class Bean {
        private final Class<?> type;
        private final Member[] members;
        private final FieldArrays fields;
        /** Has a bit for each primitive that is 0 or false by default. */
        private final long needed;

        Bean(Class<?> type, Member[] members, FieldArrays fields) {
            this.type = type;
            this.members = members;
            this.fields = fields;
            long[] none = new long[members.length];
            long[] defaults = type.isRecord() ? none : take(make(0, none, new Object[members.length])).numbers;
            needed = Arrays.stream(members).filter(member -> member.kind != Kind.OTHER)
                    .filter(member -> defaults[member.index] == 0).mapToLong(member -> 1L << member.index).sum();
        }

        Object read(JsonText in) {
            long[] numbers = new long[members.length];
            Object[] parts = new Object[members.length];
            Object[] nested = null; // the contents of the parts that are objects or lists
            long seen = 0;
            int next = 0;
            for (boolean more = in.begin('{', '}'); more; more = in.more('}')) {
                int found = find(in, next);
                if (found < 0) {
                    in.skipMember();
                    continue;
                }
                Member member = members[found];
                int index = member.index;
                require((seen & 1L << index) == 0);
                seen |= 1L << index;
                next = found + 1;
                if (member.kind != Kind.OTHER) {
                    numbers[index] = readBits(in, member.kind);
                    continue;
                }
                parts[index] = member.codec.read(in);
                if (member.codec.matcher != null && parts[index] != null) {
                    nested = nested != null ? nested : new Object[members.length];
                    nested[index] = in.content;
                }
            }
            in.lacksNumber |= (seen & needed) != needed;
            Object value = make(seen, numbers, parts);
            for (int i = 0; nested != null && i < nested.length; i++) {
                parts[i] = nested[i] != null ? nested[i] : parts[i];
            }
            in.content = new Content(numbers, parts);
            return value;
        }

        private static long readBits(JsonText in, Kind kind) {
            if (kind == Kind.DOUBLE) {
                return Double.doubleToRawLongBits(in.readDouble());
            } else if (kind == Kind.BOOLEAN) {
                return in.readBoolean() ? 1 : 0;
            }
            long number = in.readLong();
            require(kind == Kind.LONG || number == (int) number);
            return number;
        }

        private Object make(long seen, long[] numbers, Object[] parts) {
            try {
                return fields.make(seen, numbers, parts);
            } catch (Throwable e) {
                throw givenUp(e);
            }
        }

        private Content take(Object value) {
            Content content = new Content(new long[members.length], new Object[members.length]);
            try {
                fields.take(value, content.numbers, content.parts);
            } catch (Throwable e) {
                throw givenUp(e);
            }
            return content;
        }

        /**
         * Consumes the name of a member and its colon, and returns the member's index or -1. Members usually come in order, so
         * the search starts with member {@code next}.
         */
        private int find(JsonText in, int next) {
            if (next < members.length && in.take(members[next].label)) {
                return next;
            }
            for (int i = next; i < next + members.length; i++) {
                int index = i < members.length ? i : i - members.length;
                if (in.take(members[index].name)) {
                    require(in.take(':'));
                    return index;
                }
            }
            return -1;
        }

        /**
         * Reports whether each field has what the JSON said. That is not so if a function has changed the field, and neither if a
         * constructor has set it, perhaps to something else each time.
         */
        boolean matches(Object value, Object content) {
            if (value.getClass() != type) {
                return false;
            }
            Content said = (Content) content;
            Content now = take(value);
            for (Member member : members) {
                int i = member.index;
                if (member.kind != Kind.OTHER ? now.numbers[i] != said.numbers[i] : !member.codec.matches(now.parts[i], said.parts[i])) {
                    return false;
                }
            }
            return true;
        }

        void write(JsonText out, Object value) {
            require(value.getClass() == type);
            Content content = take(value);
            out.writeBegin('{');
            for (int i = 0; i < members.length; i++) {
                Member member = members[i];
                if (i > 0) {
                    out.write(',');
                }
                out.write(member.name);
                out.write(':');
                long bits = content.numbers[member.index];
                switch (member.kind) {
                    case LONG, INT -> out.writeLong(bits);
                    case DOUBLE -> out.writeDouble(Double.longBitsToDouble(bits));
                    case BOOLEAN -> out.writeBoolean(bits != 0);
                    default -> member.codec.write(out, content.parts[member.index]);
                }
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
