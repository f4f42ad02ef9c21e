package io.holdfast.types;

import io.holdfast.runtime.Shape;
import java.lang.reflect.Field;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Reads and writes a field of a tuple or POJO by its name. For a number or a string, the field f0 is the value itself. */
public final class Fields {
    private static final List<String> POSITIONS = List.of("f0", "f1", "f2", "f3");
    private static final Map<Class<?>, Map<String, Field>> OF_CLASSES = new ConcurrentHashMap<>();

    private Fields() {}

    /** Returns the name of the field at a position in a tuple. */
    public static String at(int position) {
        return position < POSITIONS.size() ? POSITIONS.get(position) : "f" + position;
    }

    /** Returns the value of the field. A name with dots, such as {@code order.total}, leads through several objects. */
    public static Object get(Object of, String name) {
        int dot = name.indexOf('.');
        if (dot >= 0) {
            return get(get(of, name.substring(0, dot)), name.substring(dot + 1));
        }
        return isItself(of, name) ? of : read(find(of.getClass(), name), of);
    }

    /** Sets the field, and returns the object that contains the field. For a record, that is a new instance. */
    public static Object set(Object of, String name, Object value) {
        int dot = name.indexOf('.');
        if (dot >= 0) {
            return set(of, name.substring(0, dot), set(get(of, name.substring(0, dot)), name.substring(dot + 1), value));
        } else if (isItself(of, name)) {
            return value;
        }
        Field field = find(of.getClass(), name);
        try {
            if (of instanceof Record) {
                Shape shape = Shape.of(of.getClass());
                return shape.construct(shape.fields.stream().map(each -> each.equals(field) ? value : read(each, of)).toArray());
            }
            field.set(of, value);
            return of;
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException("the field " + name + " of " + of.getClass().getName() + " cannot be set: use reduce", e);
        }
    }

    static Object read(Field field, Object of) {
        try {
            return field.get(of);
        } catch (IllegalAccessException e) {
            throw new IllegalArgumentException(e);
        }
    }

    private static boolean isItself(Object of, String name) {
        return (of instanceof Number || of instanceof String) && name.equals("f0");
    }

    private static Field find(Class<?> type, String name) {
        return OF_CLASSES.computeIfAbsent(type, any -> new ConcurrentHashMap<>()).computeIfAbsent(name,
                any -> all(type).filter(field -> field.getName().equals(name)).findFirst()
                        .orElseThrow(() -> new IllegalArgumentException(type.getName() + " has no field " + name)));
    }

    /** Returns the fields of a class and of its superclasses that reflection may use. */
    public static Stream<Field> all(Class<?> type) {
        return Stream.<Class<?>>iterate(type, Objects::nonNull, Class::getSuperclass)
                .flatMap(each -> Arrays.stream(each.getDeclaredFields())).filter(Field::trySetAccessible);
    }
}
