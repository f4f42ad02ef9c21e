package io.holdfast.types;

import com.fasterxml.jackson.annotation.*;
import com.fasterxml.jackson.databind.JavaType;
import io.holdfast.runtime.Shape;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.time.*;
import java.util.*;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Builds quick tests of whether plain JSON restores a value of a declared type exactly. A test may give a false negative. The
 * value is then decoded and compared, which only takes longer.
 */
final class Plain {
    private static final Predicate<Object> ALWAYS = value -> true;
    private static final Predicate<Object> ONLY_NULL = Objects::isNull;
    static final Set<Class<?>> TIMES = Set.of(Instant.class, LocalDate.class, LocalTime.class, LocalDateTime.class,
            OffsetDateTime.class, Duration.class, Period.class);
    static final Set<Class<?>> MAP_KEYS = Set.of(String.class, Long.class, Integer.class, UUID.class);

    /** The tests that are still being built, by class. They end the recursion for classes that contain themselves. */
    private final Map<JavaType, Predicate<Object>> begun = new HashMap<>();

    private Plain() {}

    static Predicate<Object> test(JavaType declared) {
        return new Plain().of(declared);
    }

    private Predicate<Object> of(JavaType declared) {
        Class<?> type = declared.getRawClass();
        if (Shape.isScalar(type) || TIMES.contains(type) || type.isArray() && type.getComponentType().isPrimitive()) {
            return ALWAYS;
        } else if (type == Object.class) {
            return value -> value == null || value instanceof String || value instanceof Boolean || value instanceof Integer;
        } else if (type == Date.class) {
            return value -> value == null || value.getClass() == Date.class;
        } else if (type.isEnum()) {
            return isAnnotated(type) ? ONLY_NULL : ALWAYS;
        } else if (declared.isArrayType()) {
            Predicate<Object> element = of(declared.getContentType());
            return value -> value == null || value.getClass() == type && all(Arrays.asList((Object[]) value), element);
        } else if (type == List.class || type == ArrayList.class || type == Collection.class || type == Set.class
                || type == HashSet.class) {
            Predicate<Object> element = of(declared.getContentType());
            Class<?> read = Set.class.isAssignableFrom(type) ? HashSet.class : ArrayList.class;
            return value -> value == null || Shape.of(value.getClass()).mayArriveAs(read) && all((Collection<?>) value, element);
        } else if ((type == Map.class || type == HashMap.class) && MAP_KEYS.contains(declared.getKeyType().getRawClass())) {
            Predicate<Object> element = of(declared.getContentType());
            Class<?> read = type == Map.class ? LinkedHashMap.class : type;
            return value -> value == null || Shape.of(value.getClass()).mayArriveAs(read) && all(((Map<?, ?>) value).values(), element);
        }
        return declared.isContainerType() ? ONLY_NULL : ofFields(declared);
    }

    private Predicate<Object> ofFields(JavaType declared) {
        Class<?> type = declared.getRawClass();
        Shape shape = Shape.of(type);
        if (begun.containsKey(declared)) {
            return value -> begun.get(declared).test(value);
        } else if (!hasPlainFields(type) || begun.size() > 256) {
            return ONLY_NULL;
        }
        begun.put(declared, ONLY_NULL);
        List<Predicate<Object>> tests = new ArrayList<>();
        for (Field field : shape.fields) {
            Predicate<Object> content = of(typeOf(field, declared));
            if (content != ALWAYS) {
                tests.add(value -> content.test(Fields.read(field, value)));
            }
        }
        Predicate<Object> fields = tests.stream().reduce(Predicate::and).orElse(ALWAYS);
        begun.put(declared, value -> value == null || value.getClass() == type && fields.test(value));
        return begun.get(declared);
    }

    /** Reports whether Jackson writes all non-transient fields of the class, and can build an instance from those fields. */
    static boolean hasPlainFields(Class<?> type) {
        Shape shape = Shape.of(type);
        return shape.open && shape.hasConstructor() && !isAnnotated(type)
                && shape.fields.stream().map(Field::getName).distinct().count() == shape.fields.size();
    }

    /** Returns the type of a field, resolved with the type arguments of {@code owner}. */
    static JavaType typeOf(Field field, JavaType owner) {
        return Json.MAPPER.getTypeFactory().resolveMemberType(field.getGenericType(),
                owner.findSuperType(field.getDeclaringClass()).getBindings());
    }

    private static boolean all(Collection<?> elements, Predicate<Object> test) {
        for (Object element : test == ALWAYS ? List.of() : elements) {
            if (!test.test(element)) {
                return false;
            }
        }
        return true;
    }

    /**
     * Reports whether the class, one of its members or a supertype has an annotation that may make Jackson leave something out.
     */
    static boolean isAnnotated(Class<?> type) {
        return hasAnnotation(type, (annotation, member) -> member != Tuple.class && !(member instanceof Member part
                && part.getDeclaringClass() == Tuple.class) && mayLose(annotation, member));
    }

    /** Reports whether the class, one of its members or a supertype has any annotation for Jackson. */
    static boolean hasJacksonAnnotation(Class<?> type) {
        return hasAnnotation(type, (annotation, member) -> isForJackson(annotation)) || Stream.of(type.getDeclaredConstructors())
                .flatMap(each -> Stream.of(each.getParameterAnnotations())).flatMap(Stream::of).anyMatch(Plain::isForJackson);
    }

    private static boolean hasAnnotation(Class<?> type, BiPredicate<Annotation, AnnotatedElement> test) {
        if (type == null || Shape.of(type).ofJdk) {
            return false;
        }
        return Stream.<AnnotatedElement[]>of(new Class<?>[] {type}, type.getDeclaredFields(), type.getDeclaredMethods(),
                type.getDeclaredConstructors()).flatMap(Stream::of)
                .anyMatch(member -> Stream.of(member.getDeclaredAnnotations()).anyMatch(each -> test.test(each, member)))
                || hasAnnotation(type.getSuperclass(), test) || Stream.of(type.getInterfaces()).anyMatch(each -> hasAnnotation(each, test));
    }

    private static boolean mayLose(Annotation annotation, AnnotatedElement member) {
        if (annotation instanceof JsonProperty property) {
            return !(member instanceof Field) || property.access() != JsonProperty.Access.AUTO;
        } else if (annotation instanceof JsonIgnoreProperties ignored) {
            return ignored.value().length > 0;
        }
        return !(annotation instanceof JsonPropertyOrder || annotation instanceof JsonAlias) && isForJackson(annotation);
    }

    private static boolean isForJackson(Annotation annotation) {
        return annotation.annotationType().getName().startsWith("com.fasterxml.")
                || annotation.annotationType().isAnnotationPresent(JacksonAnnotationsInside.class);
    }
}
