package io.holdfast.runtime;

import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.*;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** Copies values, so that two functions never share a mutable value. Immutable values are returned as they are. */
final class Values {
    private interface Copier {
        Object copy(Object value, Values run) throws ReflectiveOperationException;
    }

    /** Aborts a copy that is nested so deeply that the value may be cyclic. */
    private static final class TooDeep extends RuntimeException {
        TooDeep() {
            super(null, null, false, false);
        }
    }

    private static final int TREE_DEPTH = 32;
    private static final Copier SAME = (value, run) -> value;
    /**
     * Classes that are immutable, or that stand for something outside the value. They are named by strings, since Avro is
     * optional.
     */
    private static final Set<String> NEVER_COPIED = Set.of("java.lang.Enum", "java.lang.Class", "java.lang.Throwable", "java.lang.Thread",
            "java.lang.ClassLoader", "java.net.URI", "java.net.URL", "java.net.InetAddress", "java.io.File", "java.nio.charset.Charset",
            "java.util.Locale", "java.util.Currency", "java.util.regex.Pattern", "java.util.OptionalInt", "java.util.OptionalLong",
            "java.util.OptionalDouble", "com.google.protobuf.AbstractMessageLite", "com.google.protobuf.ByteString",
            "com.fasterxml.jackson.core.TreeCodec", "org.apache.avro.Schema", "org.apache.avro.generic.GenericData");
    private static final ClassValue<Copier> COPIERS = new ClassValue<>() {
        @Override
        protected Copier computeValue(Class<?> type) {
            return copierOf(type);
        }
    };

    /**
     * Maps each original to its copy so far. The map is null while the value is assumed to be a tree, because copying without the
     * map is much cheaper.
     */
    private final Map<Object, Object> copies;
    private int depth;

    private Values(Map<Object, Object> copies) {
        this.copies = copies;
    }

    static Object copy(Object value) throws ReflectiveOperationException {
        Copier copier = value == null ? SAME : COPIERS.get(value.getClass());
        if (copier == SAME) {
            return value;
        }
        try {
            return copier.copy(value, new Values(null));
        } catch (TooDeep e) {
            try {
                return copier.copy(value, new Values(new IdentityHashMap<>()));
            } catch (StackOverflowError overflow) {
                return shared(value, "its parts are nested too deeply");
            }
        }
    }

    private Object part(Object value) throws ReflectiveOperationException {
        Copier copier = value == null ? SAME : COPIERS.get(value.getClass());
        if (copier == SAME) {
            return value;
        } else if (copies != null) {
            return copies.containsKey(value) ? copies.get(value) : copier.copy(value, this);
        } else if (++depth > TREE_DEPTH) {
            throw new TooDeep();
        }
        Object copy = copier.copy(value, this);
        depth--;
        return copy;
    }

    /** Records a copy before its parts are copied, because the parts may refer back to it. */
    private <T> T begun(Object original, T copy) {
        if (copies != null) {
            copies.put(original, copy);
        }
        return copy;
    }

    private static Object shared(Object value, String why) {
        Warnings.once("a " + value.getClass().getName() + " cannot be copied, since " + why + ". The functions of a chain share it, "
                + "so none of them may change it after it was emitted");
        return value;
    }

    private static Copier copierOf(Class<?> type) {
        if (isImmutable(type, new HashSet<>())) {
            return SAME;
        } else if (type.isArray()) {
            return (value, run) -> run.array(value);
        } else if (Shape.of(type).open) {
            return type.isRecord() ? (value, run) -> run.record(value) : fieldCopier(type);
        } else if (Collection.class.isAssignableFrom(type) || Map.class.isAssignableFrom(type)) {
            return (value, run) -> run.container(value);
        }
        return (value, run) -> run.closed(value);
    }

    private static boolean isImmutable(Class<?> type, Set<Class<?>> visiting) {
        if (Shape.isScalar(type) || type.isHidden() || type.getName().startsWith("java.time.") || type == Object.class
                || AutoCloseable.class.isAssignableFrom(type) || org.slf4j.Logger.class.isAssignableFrom(type)) {
            return true;
        }
        for (Class<?> base = type; base != null; base = base.getSuperclass()) {
            if (NEVER_COPIED.contains(base.getName())) {
                return true;
            }
        }
        return Shape.of(type).open && (!visiting.add(type) || Shape.of(type).allFields.stream()
                .allMatch(field -> Modifier.isFinal(field.getModifiers()) && holdsImmutable(field, visiting)));
    }

    private static boolean holdsImmutable(Field field, Set<Class<?>> visiting) {
        Class<?> type = field.getType();
        return Shape.isScalar(type) || Modifier.isFinal(type.getModifiers()) && isImmutable(type, visiting);
    }

    private static Copier fieldCopier(Class<?> type) {
        Shape shape = Shape.of(type);
        // Transient fields hold caches and connections, except in collections, which often keep their elements in transient
        // fields.
        boolean container = Collection.class.isAssignableFrom(type) || Map.class.isAssignableFrom(type);
        Field[] deep = shape.allFields.stream()
                .filter(field -> (container || shape.fields.contains(field)) && !Shape.isScalar(field.getType())).toArray(Field[]::new);
        return (value, run) -> {
            Object copy = run.begun(value, shape.shallowCopy(value));
            for (Field field : deep) {
                Object content = field.get(value);
                if (content != null) {
                    field.set(copy, run.part(content));
                }
            }
            return copy;
        };
    }

    private Object record(Object value) throws ReflectiveOperationException {
        Shape shape = Shape.of(value.getClass());
        Object[] components = new Object[shape.allFields.size()];
        boolean changed = false;
        for (int i = 0; i < components.length; i++) {
            Object component = shape.allFields.get(i).get(value);
            components[i] = part(component);
            changed |= components[i] != component;
        }
        return changed ? begun(value, shape.construct(components)) : value;
    }

    private Object array(Object value) throws ReflectiveOperationException {
        int length = Array.getLength(value);
        Object copy = begun(value, Array.newInstance(value.getClass().getComponentType(), length));
        System.arraycopy(value, 0, copy, 0, length);
        if (copy instanceof Object[] elements) {
            for (int i = 0; i < length; i++) {
                elements[i] = part(elements[i]);
            }
        }
        return copy;
    }

    @SuppressWarnings("unchecked")
    private Object container(Object value) throws ReflectiveOperationException {
        Object copy = begun(value, emptyLike(value));
        boolean changed = false;
        if (value instanceof Map<?, ?> map) {
            for (Map.Entry<?, ?> entry : map.entrySet()) {
                Object key = part(entry.getKey());
                Object content = part(entry.getValue());
                ((Map<Object, Object>) copy).put(key, content);
                changed |= key != entry.getKey() || content != entry.getValue();
            }
        } else {
            for (Object element : (Collection<?>) value) {
                Object content = part(element);
                ((Collection<Object>) copy).add(content);
                changed |= content != element;
            }
        }
        if (copy.getClass() == value.getClass()) {
            copyFields(value, copy);
        } else if (!changed && value.getClass().getName().startsWith("java.util.ImmutableCollections")) {
            return value;
        } else if (!Shape.of(value.getClass()).ofJdk || value instanceof Queue<?>) {
            return shared(value, "it has no constructor without arguments");
        }
        return copy;
    }

    /** Makes an empty collection or map with the class and the comparator of the value, if that is possible. */
    private static Object emptyLike(Object value) throws ReflectiveOperationException {
        if (value.getClass() == ArrayList.class) {
            return new ArrayList<>(((List<?>) value).size());
        } else if (value.getClass() == PriorityQueue.class) {
            return new PriorityQueue<>(((PriorityQueue<?>) value).comparator());
        }
        Object copy = cloneOf(value);
        if (copy instanceof Map<?, ?> map) {
            map.clear();
        } else if (copy instanceof Collection<?> all) {
            all.clear();
        } else if (value instanceof SortedMap<?, ?> map) {
            return new TreeMap<>(map.comparator());
        } else if (value instanceof SortedSet<?> set) {
            return new TreeSet<>(set.comparator());
        }
        return copy != null ? copy : Shape.of(Shape.of(value.getClass()).arrivesAs()).construct();
    }

    /** Copies an instance of a JDK class, or of a subclass of a JDK class. */
    private Object closed(Object value) throws ReflectiveOperationException {
        if (value instanceof Optional<?> optional) {
            return Optional.ofNullable(part(optional.orElse(null)));
        } else if (value instanceof Map.Entry<?, ?> entry && Shape.of(value.getClass()).ofJdk) {
            Map.Entry<?, ?> copy = new AbstractMap.SimpleEntry<>(part(entry.getKey()), part(entry.getValue()));
            return value instanceof AbstractMap.SimpleImmutableEntry<?, ?> ? new AbstractMap.SimpleImmutableEntry<>(copy) : copy;
        } else if (value instanceof StringBuilder text) {
            return new StringBuilder(text);
        } else if (value.getClass() == AtomicLong.class) {
            return new AtomicLong(((AtomicLong) value).get());
        } else if (value.getClass() == AtomicInteger.class) {
            return new AtomicInteger(((AtomicInteger) value).get());
        } else if (value.getClass() == AtomicBoolean.class) {
            return new AtomicBoolean(((AtomicBoolean) value).get());
        } else if (value.getClass() == AtomicReference.class) {
            return new AtomicReference<>(part(((AtomicReference<?>) value).get()));
        } else if (value instanceof java.nio.ByteBuffer buffer) {
            java.nio.ByteBuffer copy = java.nio.ByteBuffer.allocate(buffer.capacity()).order(buffer.order());
            return copy.put(buffer.duplicate().clear()).limit(buffer.limit()).position(buffer.position());
        }
        Object copy = cloneOf(value);
        return copy == null ? shared(value, "its fields are closed to reflection") : copyFields(value, begun(value, copy));
    }

    private Object copyFields(Object value, Object copy) throws ReflectiveOperationException {
        for (Field field : Shape.of(value.getClass()).fields) {
            field.set(copy, part(field.get(value)));
        }
        return copy;
    }

    /** Calls the public {@code clone} of a value; returns null if there is no such method. */
    private static Object cloneOf(Object value) throws ReflectiveOperationException {
        if (value instanceof HashMap<?, ?> map) {
            return map.clone();
        } else if (value instanceof HashSet<?> set) {
            return set.clone();
        }
        try {
            return value instanceof Cloneable ? value.getClass().getMethod("clone").invoke(value) : null;
        } catch (NoSuchMethodException | IllegalAccessException e) {
            return null;
        }
    }
}
