package io.holdfast.types;

import static java.lang.invoke.MethodHandles.*;
import static java.lang.invoke.MethodType.methodType;

import io.holdfast.runtime.Shape;
import java.lang.invoke.MethodHandle;
import java.lang.reflect.Field;
import java.util.List;

/**
 * Moves all fields of an object to or from two arrays: the bits of the primitives, and the other values. Both arrays have the index
 * of {@link Shape#fields}. The JVM compiles each direction as one method, which is much faster than a handle for each field.
 */
final class FieldArrays {
    private static final Lookup LOOKUP = lookup();

    /** Takes the bit set of the given fields and the two arrays, and returns a new object. */
    private final MethodHandle make;
    /** Takes an object and the two arrays. */
    private final MethodHandle take;

    /** Creates the handles for a class. There is a getter for each field. */
    FieldArrays(Class<?> type, MethodHandle[] getters) throws ReflectiveOperationException {
        Shape shape = Shape.of(type);
        make = type.isRecord() ? ofRecord(shape) : ofFields(shape);
        MethodHandle all = empty(methodType(void.class, Object.class, long[].class, Object[].class));
        for (int i = 0; i < getters.length; i++) {
            Class<?> content = getters[i].type().returnType();
            MethodHandle get = content != double.class ? getters[i] : filterReturnValue(getters[i],
                    LOOKUP.findStatic(Double.class, "doubleToRawLongBits", methodType(long.class, double.class)));
            Class<?> array = content.isPrimitive() ? long[].class : Object[].class;
            MethodHandle store = filterArguments(insertArguments(arrayElementSetter(array), 1, i), 1,
                    explicitCastArguments(get, methodType(array.getComponentType(), Object.class)));
            all = foldArguments(all, permuteArguments(store, all.type(), content.isPrimitive() ? 1 : 2, 0));
        }
        take = all;
    }

    /** Creates an object. A field whose bit is not in {@code given} keeps what the constructor has set; a record gets all. */
    Object make(long given, long[] numbers, Object[] parts) throws Throwable {
        return (Object) make.invokeExact(given, numbers, parts);
    }

    void take(Object value, long[] numbers, Object[] parts) throws Throwable {
        take.invokeExact(value, numbers, parts);
    }

    /** Returns a handle that takes the two arrays, and returns the content of a field. */
    private static MethodHandle element(List<Field> fields, int index) throws ReflectiveOperationException {
        Class<?> content = fields.get(index).getType();
        Class<?> array = content.isPrimitive() ? long[].class : Object[].class;
        MethodHandle get = insertArguments(arrayElementGetter(array), 1, index);
        if (content == double.class) {
            get = filterReturnValue(get, LOOKUP.findStatic(Double.class, "longBitsToDouble", methodType(double.class, long.class)));
        }
        return permuteArguments(explicitCastArguments(get, methodType(content, array)), methodType(content, long[].class, Object[].class),
                content.isPrimitive() ? 0 : 1);
    }

    private static MethodHandle ofRecord(Shape shape) throws ReflectiveOperationException {
        MethodHandle all = dropArguments(shape.constructor(LOOKUP), shape.fields.size(), long[].class, Object[].class);
        for (int i = shape.fields.size() - 1; i >= 0; i--) {
            all = foldArguments(all, i, element(shape.fields, i));
        }
        return dropArguments(all, 0, long.class).asType(methodType(Object.class, long.class, long[].class, Object[].class));
    }

    private static MethodHandle ofFields(Shape shape) throws ReflectiveOperationException {
        MethodHandle has = LOOKUP.findStatic(FieldArrays.class, "has", methodType(boolean.class, Object.class, long.class, int.class));
        MethodHandle all = dropArguments(identity(Object.class), 1, long.class, long[].class, Object[].class);
        for (int i = 0; i < shape.fields.size(); i++) {
            Field field = shape.fields.get(i);
            MethodHandle set = LOOKUP.unreflectSetter(field).asType(methodType(void.class, Object.class, field.getType()));
            set = dropArguments(collectArguments(set, 1, element(shape.fields, i)), 1, long.class);
            all = foldArguments(all, guardWithTest(insertArguments(has, 2, i), set, empty(set.type())));
        }
        return foldArguments(all, shape.constructor(LOOKUP).asType(methodType(Object.class)));
    }

    private static boolean has(Object value, long given, int index) {
        return (given & 1L << index) != 0;
    }
}
