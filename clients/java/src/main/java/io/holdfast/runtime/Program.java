package io.holdfast.runtime;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.*;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Handles the process as a whole: its release, its signals and its exit status. */
public final class Program {
    public static final String VERSION = "0.6.0";

    private Program() {}

    /**
     * Returns the name of the machine, or "" if it is unknown. Linux provides the name without a DNS lookup, which can be slow.
     */
    static String host() {
        try {
            Path file = Path.of("/proc/sys/kernel/hostname");
            return Files.isReadable(file) ? String.join("", Files.readAllLines(file)) : InetAddress.getLocalHost().getHostName();
        } catch (IOException e) {
            return "";
        }
    }

    /** Returns the file and line of the program's code that is calling the client. */
    static String callSite() {
        return StackWalker.getInstance().walk(frames -> frames.filter(frame -> !frame.getClassName().matches("(io\\.holdfast|java)\\..*"))
                .findFirst().map(frame -> frame.getFileName() + ":" + frame.getLineNumber()).orElse("function"));
    }

    /** Returns the class that has called the client. */
    private static Class<?> caller() {
        return StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE).walk(frames -> frames
                .<Class<?>>map(StackWalker.StackFrame::getDeclaringClass)
                .filter(type -> !type.getName().matches("io\\.holdfast\\.(runtime\\.\\w+|StreamExecutionEnvironment|AttachedJob)"))
                .findFirst().orElse(Program.class));
    }

    /** Lets the client find the classes of {@code java Job.java} by name. The launcher of Java 17 sets no context class loader. */
    public static void findSourceFileClasses() {
        Thread thread = Thread.currentThread();
        if (System.getProperty("jdk.launcher.sourcefile") != null && thread.getContextClassLoader() == ClassLoader.getSystemClassLoader()) {
            thread.setContextClassLoader(caller().getClassLoader());
        }
    }

    /** Returns a hash of the jar, or of the class directory, that contains the code that has called the client. */
    static String release() throws IOException, GeneralSecurityException, URISyntaxException {
        CodeSource code = caller().getProtectionDomain().getCodeSource();
        // Classes in a jar within a jar have no file of their own.
        Path root = code != null && code.getLocation().getProtocol().equals("file") ? Path.of(code.getLocation().toURI())
                : Path.of(System.getProperty("java.class.path").split(File.pathSeparator)[0]);
        MessageDigest hash = MessageDigest.getInstance("SHA-256");
        try (Stream<Path> files = Files.walk(root.toRealPath())) {
            for (Path file : files.filter(f -> !Files.isDirectory(root) || f.toString().endsWith(".class")).sorted().toList()) {
                hash.update(Files.readAllBytes(file));
            }
        }
        return HexFormat.of().formatHex(hash.digest(), 0, 8);
    }

    /**
     * Makes the first SIGTERM or SIGINT run {@code stop}, until the result is closed. This method works only in the main thread.
     * A shutdown hook would not let main end by itself. The JDK's signal class is accessed by reflection, since javac always
     * warns about direct use.
     */
    public static AutoCloseable onSignal(Runnable stop) throws ReflectiveOperationException {
        if (!isMainThread() || ModuleLayer.boot().findModule("jdk.unsupported").isEmpty()) {
            return () -> { };
        }
        Class<?> signal = Class.forName("sun.misc.Signal");
        Class<?> handler = Class.forName("sun.misc.SignalHandler");
        Method handle = signal.getMethod("handle", signal, handler);
        Map<Object, Object> before = new ConcurrentHashMap<>();
        AutoCloseable restore = () -> {
            for (Map.Entry<Object, Object> entry : before.entrySet()) {
                handle.invoke(null, entry.getKey(), entry.getValue());
            }
        };
        Object stopping = Proxy.newProxyInstance(Program.class.getClassLoader(), new Class<?>[] {handler}, (proxy, method, args) -> {
            restore.close();
            stop.run();
            return null;
        });
        for (String name : List.of("TERM", "INT")) {
            Object which = signal.getConstructor(String.class).newInstance(name);
            before.put(which, handle.invoke(null, which, stopping));
        }
        return restore;
    }

    /** Makes the process exit with {@code status} if the main thread does not catch {@code exception}. */
    public static void exitIfUncaught(Exception exception, int status) {
        Thread.UncaughtExceptionHandler before = Thread.currentThread().getUncaughtExceptionHandler();
        if (isMainThread()) {
            Thread.currentThread().setUncaughtExceptionHandler((thread, thrown) -> {
                if (thrown == exception) {
                    System.err.println(exception.getMessage());
                    System.exit(status);
                }
                before.uncaughtException(thread, thrown);
            });
        }
    }

    private static boolean isMainThread() {
        return Thread.currentThread().getName().equals("main");
    }
}
