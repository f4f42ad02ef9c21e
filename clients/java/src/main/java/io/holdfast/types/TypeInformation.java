package io.holdfast.types;

import com.google.protobuf.Message;
import io.holdfast.runtime.Copier;
import java.io.IOException;
import java.lang.invoke.MethodType;
import java.lang.reflect.*;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;

/** The encoding of a type. Instances are safe to share between threads. */
public final class TypeInformation<T> {
    /** Encodes a value that is not null. */
    public interface Encoder<T> {
        byte[] encode(T value) throws IOException;
    }

    /** Decodes a value from a range of bytes, and keeps no reference to them. */
    public interface Decoder<T> {
        T decode(byte[] data, int offset, int length) throws IOException;
    }

    /** An encoder whose bytes depend on the {@link Form}. */
    interface FormEncoder<T> {
        byte[] encode(T value, Form form) throws IOException;
    }

    private static final Map<Class<?>, TypeInformation<?>> OF_CLASSES = new ConcurrentHashMap<>();

    /** The Java type that JSON is read as, or null if such a value cannot be part of a JSON value. */
    final Type javaType;
    private final String name;
    private final Encoder<T> encoder;
    private final Decoder<T> decoder;
    /** The encoder for each {@link Form}, or null if each value has only one form. */
    private final FormEncoder<T> forms;
    /**
     * Reads all forms. It is not the default, since bytes from outside the job must not choose which classes are instantiated.
     */
    private final Decoder<T> exactDecoder;
    private final Copier copier;
    private TypeInformation<T> exact;

    TypeInformation(String name, Type javaType, Encoder<T> encoder, Decoder<T> decoder) {
        this(name, javaType, encoder, decoder, null, decoder, null);
    }

    TypeInformation(String name, Type javaType, Encoder<T> encoder, Decoder<T> decoder, FormEncoder<T> forms, Decoder<T> exactDecoder,
            Copier copier) {
        this.name = name;
        this.javaType = javaType;
        this.encoder = encoder;
        this.decoder = decoder;
        this.forms = forms;
        this.exactDecoder = exactDecoder;
        this.copier = copier;
    }

    /** Returns a custom encoding, which other programs see as {@code bytes}. */
    public static <T> TypeInformation<T> of(Encoder<T> encoder, Decoder<T> decoder) {
        return new TypeInformation<>("bytes", null, encoder, decoder);
    }

    /** Returns the encoding of a class. For an abstract or generic class, that is {@link Types#ANY}. */
    @SuppressWarnings("unchecked")
    public static <T> TypeInformation<T> of(Class<T> type) {
        return (TypeInformation<T>) OF_CLASSES.computeIfAbsent(type, TypeInformation::ofClass);
    }

    /** Returns the encoding of a generic type: {@code of(new TypeHint<Tuple2<String, Long>>() {})}. */
    public static <T> TypeInformation<T> of(TypeHint<T> hint) {
        return ofType(((ParameterizedType) hint.getClass().getGenericSuperclass()).getActualTypeArguments()[0]);
    }

    /** Returns the encoding of a type that reflection has found. */
    @SuppressWarnings("unchecked")
    public static <T> TypeInformation<T> ofType(Type type) {
        if (type instanceof ParameterizedType generic
                && Arrays.stream(generic.getActualTypeArguments()).allMatch(part -> ofType(part).javaType != null)) {
            return Json.of(type);
        }
        return (TypeInformation<T>) (type instanceof Class<?> plain ? of(plain) : Types.ANY);
    }

    private static TypeInformation<?> ofClass(Class<?> type) {
        Class<?> boxed = MethodType.methodType(type).wrap().returnType();
        for (TypeInformation<?> simple : Types.SIMPLE) {
            if (simple.javaType == boxed) {
                return simple;
            }
        }
        boolean isAbstract = Modifier.isAbstract(boxed.getModifiers()) && !type.isArray() && !type.isEnum();
        if (type == Object.class || isAbstract || type.getTypeParameters().length > 0) {
            return Types.ANY;
        }
        if (!isGenerated(type)) {
            return Json.of(boxed);
        }
        return Message.class.isAssignableFrom(type) ? ofMessage(type.asSubclass(Message.class)) : Avro.ofClass(type);
    }

    /** Reports whether protobuf or Avro has generated a class. */
    static boolean isGenerated(Class<?> type) {
        for (Class<?> base = type; base != null; base = base.getSuperclass()) {
            if (base.getName().equals("org.apache.avro.specific.SpecificRecordBase")) { // by name: Avro is optional
                return true;
            }
        }
        return Message.class.isAssignableFrom(type);
    }

    private static TypeInformation<Message> ofMessage(Class<? extends Message> type) {
        Message empty = com.google.protobuf.Internal.getDefaultInstance(type);
        String name = "proto:" + empty.getDescriptorForType().getFullName();
        return new TypeInformation<>(name, null, Message::toByteArray, empty.getParserForType()::parseFrom);
    }

    /** Returns the name that all clients use for the type: string, bytes, int64, float64, bool, json or proto:NAME. */
    public String name() {
        return name;
    }

    /** Returns the Java type that JSON is read as, or null for an encoding that is not JSON and cannot be part of it. */
    public Type getJavaType() {
        return javaType;
    }

    /**
     * Not part of the API. Returns the copier that replaces encoding and decoding. It is null except for JSON and {@code ANY}.
     */
    public Copier copier() {
        return copier;
    }

    /** Equal types read each other's bytes as the same values. */
    @Override
    public boolean equals(Object other) {
        return this == other || other instanceof TypeInformation<?> type && javaType != null && javaType.equals(type.javaType);
    }

    @Override
    public int hashCode() {
        return name.hashCode();
    }

    /** Encodes a value. Returns null for null. */
    public byte[] encode(T value) throws IOException {
        return value == null ? null : encoder.encode(value);
    }

    /** Decodes a value from a range of bytes. */
    public T decode(byte[] data, int offset, int length) throws IOException {
        return decoder.decode(data, offset, length);
    }

    /** Decodes a value. Returns null for null. */
    public T decode(byte[] data) throws IOException {
        return data == null ? null : decoder.decode(data, 0, data.length);
    }

    byte[] encode(T value, Form form) throws IOException {
        return value == null || forms == null ? encode(value) : forms.encode(value, form);
    }

    /**
     * Returns the encoding that a job uses between its steps and in its state. Where plain JSON would lose the class or the content
     * of a part of the value, it adds them. Use it only for bytes that your job has written.
     */
    public TypeInformation<T> asExact() {
        if (exact == null) {
            exact = in(Form.EXACT);
        }
        return exact;
    }

    /** Returns the encoding for other programs: plain JSON, with a warning at the first value that does not come back as it was. */
    public TypeInformation<T> asPlain() {
        return in(Form.PLAIN);
    }

    /** Returns the encoding that never adds to plain JSON and never warns, to find out what plain JSON can hold. */
    public TypeInformation<T> asUnchecked() {
        return in(Form.UNCHECKED);
    }

    private TypeInformation<T> in(Form form) {
        if (forms == null) {
            return this;
        }
        Decoder<T> reads = form == Form.EXACT ? exactDecoder : decoder;
        return new TypeInformation<>(name, javaType, value -> forms.encode(value, form), reads, null, reads, copier);
    }

    /** Returns the encoding as a key of a stream: JSON is plain and counts as text, a message counts as bytes, and -0 is 0. */
    public TypeInformation<T> asKey() {
        if (name.equals("float64")) {
            return new TypeInformation<>(name, javaType, key -> Types.floatKey(((Number) key).doubleValue()), decoder);
        }
        return asPlain().asExactKey();
    }

    /** Returns the encoding for keys that keeps all classes and contents. As with {@code equals}, -0 differs from 0. */
    public TypeInformation<T> asExactKey() {
        return new TypeInformation<>(name.equals("json") ? "string" : name.replaceAll("proto:.*", "bytes"), null,
                asExact().encoder, asExact().decoder);
    }

    /**
     * Returns the encoding of lists of such values, as list state stores them: each value's length, or -1 for null, and its
     * bytes.
     */
    public TypeInformation<List<T>> asList() {
        return of(this::encodeList, this::decodeList);
    }

    private byte[] encodeList(List<T> values) throws IOException {
        List<byte[]> parts = new ArrayList<>(values.size());
        int size = 0;
        for (T value : values) {
            byte[] bytes = encode(value);
            parts.add(bytes);
            size = Math.addExact(size, Integer.BYTES + (bytes == null ? 0 : bytes.length));
        }
        ByteBuffer out = ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
        parts.forEach(bytes -> out.putInt(bytes == null ? -1 : bytes.length).put(bytes == null ? new byte[0] : bytes));
        return out.array();
    }

    private List<T> decodeList(byte[] data, int offset, int length) throws IOException {
        List<T> values = new ArrayList<>();
        ByteBuffer in = ByteBuffer.wrap(data, offset, length).order(ByteOrder.LITTLE_ENDIAN);
        while (in.hasRemaining()) {
            int size = in.remaining() < Integer.BYTES ? Integer.MAX_VALUE : in.getInt();
            if (size < -1 || size > in.remaining()) {
                throw new IOException("a list ends within an element");
            }
            values.add(size < 0 ? null : decoder.decode(data, in.position(), size));
            in.position(in.position() + Math.max(size, 0));
        }
        return values;
    }
}
