package io.holdfast.functions;

import io.holdfast.types.TypeInformation;
import java.util.Objects;

/** Names a side output of a function. Tags with the same id are the same output. */
public class OutputTag<T> {
    private final String id;
    private final TypeInformation<T> type;

    /** Creates a tag for values of any type. */
    public OutputTag(String id) {
        this(id, TypeInformation.ofType(Object.class));
    }

    /** Creates a tag for values of this type. */
    public OutputTag(String id, TypeInformation<T> type) {
        this.id = Objects.requireNonNull(id, "id");
        this.type = type;
    }

    public String getId() {
        return id;
    }

    public TypeInformation<T> getTypeInfo() {
        return type;
    }
}
