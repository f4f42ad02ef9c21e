package io.holdfast.runtime;

import io.holdfast.simple.v1.Log;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Queue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;
import org.slf4j.event.Level;
import org.slf4j.helpers.LegacyAbstractLogger;
import org.slf4j.helpers.MessageFormatter;

/** Writes to the program's logging library, and keeps the newest lines from INFO up for the node. */
final class ForwardingLogger extends LegacyAbstractLogger {
    /**
     * The maximum length of a forwarded line. This length exceeds the node's own limit, so that the node notices a long line and
     * marks the line as truncated.
     */
    private static final int LINE_LENGTH = 4097;

    private final Logger local;
    private final Queue<Log> lines;

    /** Creates a logger that adds its lines to {@code lines}, which must be bounded and thread-safe. */
    ForwardingLogger(String name, Queue<Log> lines) {
        this.name = name;
        this.lines = lines;
        local = LoggerFactory.getLogger(name);
    }

    @Override
    protected void handleNormalizedLoggingCall(Level level, Marker marker, String pattern, Object[] arguments, Throwable thrown) {
        String message = MessageFormatter.basicArrayFormat(pattern, arguments);
        local.atLevel(level).setCause(thrown).log(message);
        if (level.toInt() < Level.INFO.toInt()) {
            return;
        }
        StringWriter text = new StringWriter().append(name).append(": ").append(message);
        if (thrown != null) {
            thrown.printStackTrace(new PrintWriter(text.append('\n')));
        }
        Log line = Log.newBuilder().setTimeMs(System.currentTimeMillis()).setLevel(level.name())
                .setText(text.getBuffer().substring(0, Math.min(text.getBuffer().length(), LINE_LENGTH))).build();
        while (!lines.offer(line)) {
            lines.poll();
        }
    }

    @Override
    protected String getFullyQualifiedCallerName() {
        return null;
    }

    @Override
    public boolean isTraceEnabled() {
        return local.isTraceEnabled();
    }

    @Override
    public boolean isDebugEnabled() {
        return local.isDebugEnabled();
    }

    @Override
    public boolean isInfoEnabled() {
        return true;
    }

    @Override
    public boolean isWarnEnabled() {
        return true;
    }

    @Override
    public boolean isErrorEnabled() {
        return true;
    }
}
