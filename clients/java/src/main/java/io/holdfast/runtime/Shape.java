package io.holdfast.runtime;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.reflect.*;
import java.util.*;
import java.util.stream.Stream;

/** Holds the result of reflection on a class of values: the fields, and how to make an instance. */
public final class Shape {
    private static final Set<Class<?>> SCALARS = Set.of(String.class, Long.class, Integer.class, Short.class, Byte.class, Double.class,
            Float.class, Boolean.class, Character.class, java.math.BigDecimal.class, java.math.BigInteger.class, UUID.class);
    /** JDK classes whose fields are only caches, and so are not part of a value's content. */
    private static final Set<Class<?>> CACHES_ONLY = Set.of(AbstractList.class, AbstractMap.class);
    private static final ClassValue<Shape> OF_CLASSES = new ClassValue<>() {
        @Override
        protected Shape computeValue(Class<?> type) {
            return new Shape(type);
        }
    };

    /** The instance fields that reflection may use, including transient ones. For a record, they are in component order. */
    public final List<Field> allFields;
    /** The fields that are stored: neither transient nor made by the compiler. */
    public final List<Field> fields;
    /** Whether the class belongs to the JDK, whose fields are closed to reflection. */
    public final boolean ofJdk;
    /** Whether {@link #allFields} is the whole content. It is not if the class extends a JDK class that has fields. */
    public final boolean open;
    private final Class<?> type;
    /** The canonical constructor of a record, else the one without arguments; null if there is none. */
    private final Constructor<?> constructor;
    private volatile Constructor<?> blank;
    /** A handle that copies all fields from an original to a new instance. It is null until the first copy. */
    private volatile MethodHandle assign;

    private Shape(Class<?> type) {
        this.type = type;
        ofJdk = isOfJdk(type);
        List<Field> declared = Stream.<Class<?>>iterate(type, Objects::nonNull, Class::getSuperclass)
                .flatMap(each -> Arrays.stream(each.getDeclaredFields())).filter(field -> !Modifier.isStatic(field.getModifiers()))
                .toList();
        List<Field> usable = declared.stream().filter(field -> !isOfJdk(field.getDeclaringClass()) && field.trySetAccessible()).toList();
        allFields = !type.isRecord() ? usable : Arrays.stream(type.getRecordComponents())
                .flatMap(part -> usable.stream().filter(field -> field.getName().equals(part.getName()))).toList();
        fields = allFields.stream().filter(field -> !Modifier.isTransient(field.getModifiers()) && !field.isSynthetic()).toList();
        open = !ofJdk && !type.isHidden() && !type.isArray() && declared.stream()
                .allMatch(field -> usable.contains(field) || CACHES_ONLY.contains(field.getDeclaringClass()));
        constructor = findConstructor();
    }

    public static Shape of(Class<?> type) {
        return OF_CLASSES.get(type);
    }

    /** Reports whether a class is a number, a text or a UUID. */
    public static boolean isScalar(Class<?> type) {
        return type.isPrimitive() || SCALARS.contains(type);
    }

    private static boolean isOfJdk(Class<?> type) {
        return !type.isArray() && (type.getClassLoader() == null || type.getClassLoader() == ClassLoader.getPlatformClassLoader());
    }

    private Constructor<?> findConstructor() {
        try {
            Constructor<?> found = type.getDeclaredConstructor(!type.isRecord() ? new Class<?>[0]
                    : Arrays.stream(type.getRecordComponents()).map(RecordComponent::getType).toArray(Class<?>[]::new));
            boolean usable = ofJdk ? Modifier.isPublic(found.getModifiers() & type.getModifiers()) : found.trySetAccessible();
            return usable ? found : null;
        } catch (NoSuchMethodException e) {
            return null;
        }
    }

    /** Reports whether the class is a record, or has a constructor without arguments. */
    public boolean hasConstructor() {
        return constructor != null;
    }

    /** Returns the constructor that {@link #construct} calls. The class must have one. */
    public MethodHandle constructor(MethodHandles.Lookup lookup) throws IllegalAccessException {
        return lookup.unreflectConstructor(constructor);
    }

    /** Creates a record from its components, or an instance of another class if there are no components. */
    public Object construct(Object... components) throws ReflectiveOperationException {
        return constructor != null ? constructor.newInstance(components) : allocate();
    }

    /**
     * Makes an instance without running a constructor of the class. The JDK's factory is accessed by reflection, since javac
     * warns about direct use.
     */
    public Object allocate() throws ReflectiveOperationException {
        if (blank == null) {
            Class<?> factory = Class.forName("sun.reflect.ReflectionFactory");
            blank = (Constructor<?>) factory.getMethod("newConstructorForSerialization", Class.class, Constructor.class)
                    .invoke(factory.getMethod("getReflectionFactory").invoke(null), type, Object.class.getConstructor());
        }
        return blank.newInstance();
    }

    /**
     * Creates an instance with the same field values as {@code original}, without running a constructor. It does not work for
     * records.
     */
    Object shallowCopy(Object original) throws ReflectiveOperationException {
        if (assign == null) {
            MethodType both = MethodType.methodType(void.class, Object.class, Object.class);
            MethodHandles.Lookup lookup = MethodHandles.lookup();
            MethodHandle all = MethodHandles.empty(both);
            for (Field field : allFields) {
                MethodHandle one = MethodHandles.filterArguments(lookup.unreflectSetter(field), 1, lookup.unreflectGetter(field));
                all = MethodHandles.foldArguments(all, one.asType(both));
            }
            assign = all;
        }
        Object copy = allocate();
        try {
            assign.invokeExact(copy, original);
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new InvocationTargetException(e);
        }
        return copy;
    }

    /**
     * Returns the class that a collection or a map has after decoding. Usually the class stays the same. But no program can
     * construct the classes of {@code List.of()}, views, anonymous classes and protobuf's lists, so such values are decoded as
     * the usual list, set or map.
     */
    public Class<?> arrivesAs() {
        if (constructor != null && !type.isAnonymousClass() && !type.getName().startsWith("com.google.protobuf.")) {
            return type;
        } else if (Map.class.isAssignableFrom(type)) {
            return SortedMap.class.isAssignableFrom(type) ? TreeMap.class : LinkedHashMap.class;
        } else if (Set.class.isAssignableFrom(type)) {
            return SortedSet.class.isAssignableFrom(type) ? TreeSet.class : LinkedHashSet.class;
        }
        return ArrayList.class;
    }

    /** Reports whether a collection or a map of this class counts as unchanged if it is decoded as the other class. */
    public boolean mayArriveAs(Class<?> other) {
        if (EnumSet.class.isAssignableFrom(type) || type == EnumMap.class) {
            return false; // they can be rebuilt from their elements
        }
        return arrivesAs().isAssignableFrom(other) || arrivesAs() != type && other == HashSet.class && arrivesAs() == LinkedHashSet.class;
    }
}
