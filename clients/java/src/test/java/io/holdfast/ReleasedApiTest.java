package io.holdfast;

import static org.junit.jupiter.api.Assertions.*;

import java.io.File;
import java.lang.reflect.*;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What programs could call in a release is still there: compat/README.md. As a program it prints today's list. */
class ReleasedApiTest {
    public static void main(String[] args) throws Exception {
        today().forEach(System.out::println);
    }

    @Test
    void nothingIsGone() throws Exception {
        List<String> released = new ArrayList<>(Files.readAllLines(Path.of("..", "..", "compat", "api", "java.txt")));
        assertTrue(released.contains("type DataStream"), "the list has lost lines");
        released.removeAll(today());
        assertEquals(List.of(), released, "released, and gone or changed");
    }

    private static Set<String> today() throws Exception {
        Path root = Path.of(DataStream.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        Set<String> lines = new TreeSet<>();
        try (Stream<Path> files = Files.walk(root)) {
            for (Path file : files.filter(each -> each.toString().endsWith(".class")).toList()) {
                String name = root.relativize(file).toString().replace(File.separatorChar, '.').replace(".class", "");
                Class<?> type = Class.forName(name, false, DataStream.class.getClassLoader());
                if (isVisible(type.getModifiers())) {
                    describe(type).filter(line -> !line.matches(".*io\\.holdfast\\.(runtime|simple)\\..*"))
                            .forEach(line -> lines.add(line.replaceAll("io\\.holdfast\\.|java\\.(lang|util)\\.", "")));
                }
            }
        }
        return lines;
    }

    private static Stream<String> describe(Class<?> type) {
        Stream<Type> above = Stream.concat(Stream.ofNullable(type.getGenericSuperclass()), Stream.of(type.getGenericInterfaces()));
        Stream<String> members = Stream.<Member[]>of(type.getDeclaredFields(), type.getDeclaredConstructors(), type.getDeclaredMethods())
                .flatMap(Stream::of).filter(member -> isVisible(member.getModifiers()) && !member.isSynthetic())
                .map(member -> member instanceof Field field ? field.toGenericString() : ((Executable) member).toGenericString());
        return Stream.of(Stream.of("type " + type.getName()), members,
                above.filter(each -> each != Object.class).map(each -> "type " + type.getName() + " is " + each.getTypeName()))
                .flatMap(each -> each);
    }

    private static boolean isVisible(int modifiers) {
        return Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers);
    }
}
