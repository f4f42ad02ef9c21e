package io.holdfast.runtime;

import java.util.List;

/**
 * Marks a record of a {@link LocalRunner} that derives from a provisional or revised result. The runner does not send withdrawals
 * between steps. Instead, a step that stores a record checks the record's stamp to see whether the record has been withdrawn. The
 * stamp is null for a record that cannot be withdrawn.
 */
record LocalLabel(Stamp stamp, boolean revision) {
    static final LocalLabel PLAIN = new LocalLabel(null, false);

    /** A result that may be withdrawn. The values that stateless functions derive from the result have the same stamp. */
    static final class Stamp {
        /** The results that this result replaces. */
        final List<Stamp> replaces;
        /** Set if the result is within the allowed lateness, so that implicit holds pass it on immediately. */
        boolean requested;
        boolean withdrawn;

        Stamp(List<Stamp> replaces) {
            this.replaces = replaces;
        }

        /** Withdraws the earlier results that this result replaces. */
        void takeOver() {
            replaces.forEach(old -> old.withdrawn = true);
        }
    }

    boolean isWithdrawn() {
        return stamp != null && stamp.withdrawn;
    }

    /** Reports whether the record revises a result that cannot be withdrawn, and so would be counted twice. */
    boolean isLate() {
        return revision && stamp == null;
    }

    LocalLabel unstamped() {
        return new LocalLabel(null, revision);
    }
}
