package io.holdfast.state;

import io.holdfast.runtime.Modes;
import io.holdfast.simple.v1.StateKind;
import io.holdfast.types.TypeInformation;

/** Declares a state. The job identifies the state by its name and the operator's uid. */
public abstract class StateDescriptor<T> {
    final io.holdfast.simple.v1.State.Builder declaration;
    private final TypeInformation<T> type;
    private io.holdfast.simple.v1.State ttlInFlink;

    StateDescriptor(String name, StateKind kind, TypeInformation<T> type) {
        this.declaration = io.holdfast.simple.v1.State.newBuilder().setName(name).setKind(kind).setType(type.name())
                .setSchema(type.schema());
        this.type = type;
    }

    /** Lets values expire. Elements of a list and entries of a map expire individually. */
    public synchronized void enableTimeToLive(StateTtlConfig ttl) {
        declaration.mergeFrom(ttl.declaration);
        ttlInFlink = ttl.build().asInFlink.build();
    }

    /** Returns the state's declaration for a plan. */
    public synchronized io.holdfast.simple.v1.State toProto() {
        return declaration.build();
    }

    /** Returns the state's declaration for the plan of a job with these settings. */
    public synchronized io.holdfast.simple.v1.State toProto(Modes modes) {
        return ttlInFlink == null ? toProto() : modes.choose(toProto(),
                declaration.clone().clearTtlRefreshOnRead().clearTtlReturnExpired().mergeFrom(ttlInFlink).build(),
                "the time to live of the state " + declaration.getName() + " lacks a setting: a setter of StateTtlConfig returns a copy, "
                        + "which was not used. Chain the calls, or declare the variable as StateTtlConfig.Builder");
    }

    /** Returns the type of the value, of the elements of a list, or of the values of a map. */
    public TypeInformation<T> getType() {
        return type;
    }
}
