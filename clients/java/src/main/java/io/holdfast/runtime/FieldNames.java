package io.holdfast.runtime;

import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Matches names with the fields of one class, and reports the fields that the first rows lack. The nodes do the same for files
 * (internal/rows/header.go).
 */
final class FieldNames {
    private static final Pattern WORD = Pattern.compile("[\\p{L}\\p{N}]{4,}");
    /** All shorter names are near each other. */
    private static final int SHORTEST = 5;
    /** Longer names are no misspellings. */
    private static final int LONGEST = 100;
    private static final int MOST_OTHERS = 64;
    private static final int MOST_SHOWN = 8;
    private static final int MOST_SPELLINGS = 1024;

    private final String type;
    /** The field of each exact name or alias. Names that the class ignores on purpose stand for themselves. */
    private final Map<String, String> exact = new HashMap<>();
    private final Map<String, String> folded = new HashMap<>();
    /** The fields that no row has had, and that have not been reported. */
    private final Set<String> missing = new LinkedHashSet<>();
    /** The names that no field takes. */
    private final List<String> others = new ArrayList<>();
    /** The other spellings that have filled their field, and those that have occurred beside it with another value. */
    private final Set<String> filling = ConcurrentHashMap.newKeySet();
    private final Set<String> differing = ConcurrentHashMap.newKeySet();

    FieldNames(String type) {
        this.type = type;
    }

    /** Returns the form in which "Customer Name", "customer_name" and "customerName" are equal. */
    static String fold(String name) {
        StringBuilder letters = new StringBuilder(name.length());
        for (int i = 0; i < name.length(); i++) {
            char c = name.charAt(i);
            if (!Character.isWhitespace(c) && !Character.isSpaceChar(c) && "_-.\uFEFF".indexOf(c) < 0) {
                letters.append(Character.toLowerCase(c));
            }
        }
        return letters.toString();
    }

    void addField(String field) {
        exact.put(field, field);
        folded.putIfAbsent(fold(field), field);
        missing.add(field);
    }

    void addAlias(String name, String field) {
        exact.putIfAbsent(name, field);
    }

    /** Returns the field that a name stands for, or null. */
    String fieldOf(String name) {
        String field = exact.get(name);
        return field != null ? field : folded.get(fold(name));
    }

    /** Reports whether a member fills its field under another name. It does not once the two have turned out to be different fields. */
    boolean fills(String name, String field, Map<String, String> members) throws Rows.MismatchException {
        String ofField = members.get(field);
        if (exact.containsKey(name)) {
            return ofField == null;
        } else if (ofField == null && !differing.contains(name)) {
            remember(filling, name);
            return true;
        } else if (ofField != null && !ofField.equals(members.get(name))) {
            remember(differing, name);
            if (filling.contains(name)) {
                throw new Rows.MismatchException(String.format("earlier records have filled %s from %.100s, which has turned out to be "
                        + "another field; declare %2$.100s as well, so that each name fills only its own field", field, name), null);
            }
        }
        return false;
    }

    private static void remember(Set<String> names, String name) {
        if (!names.contains(name) && names.size() < MOST_SPELLINGS) {
            names.add(name);
        }
    }

    boolean lacksFields() {
        return !missing.isEmpty();
    }

    /** Notes the names of an object, and reports each missing field for which a similar name has turned up. */
    void note(Collection<String> names) {
        int known = others.size();
        for (String name : names) {
            String field = fieldOf(name);
            if (field != null) {
                missing.remove(field);
            } else if (others.size() < MOST_OTHERS && !others.contains(name)) {
                others.add(name);
            }
        }
        if (others.size() > known) {
            report(FieldNames::alike);
        }
    }

    /** Reports the remaining fields, if the rows have names that no field takes. */
    void reportRest() {
        report((field, names) -> names.subList(0, Math.min(names.size(), MOST_SHOWN)));
    }

    private void report(BiFunction<String, List<String>, List<String>> candidates) {
        for (String field : List.copyOf(missing)) {
            List<String> names = candidates.apply(field, others).stream().map(name -> String.format("\"%.40s\"", name)).toList();
            if (!names.isEmpty()) {
                missing.remove(field);
                Warnings.once("the first records have no field \"" + field + "\" for " + type + ", but they have " + names
                        + "; if you mean one of those, correct the name");
            }
        }
    }

    /** Returns the names that look like a misspelling of the field, that add a unit to it, or that share a word with it. */
    private static List<String> alike(String field, List<String> names) {
        return names.stream().filter(name -> isSimilar(field, name) || !Collections.disjoint(wordsOf(field), wordsOf(name))).toList();
    }

    private static List<String> wordsOf(String name) {
        return WORD.matcher(name.toLowerCase(Locale.ROOT)).results().map(MatchResult::group).toList();
    }

    private static boolean isSimilar(String field, String name) {
        return field.length() >= SHORTEST && name.length() <= LONGEST
                && (fold(name).startsWith(fold(field)) || distance(fold(field), fold(name)) <= Math.max(2, field.length() / 4));
    }

    /** Counts the letters that must be inserted, deleted or replaced to turn a into b. */
    private static int distance(String a, String b) {
        int[] last = new int[b.length() + 1];
        Arrays.setAll(last, j -> j);
        for (int i = 0; i < a.length(); i++) {
            int[] row = new int[last.length];
            row[0] = i + 1;
            for (int j = 0; j < b.length(); j++) {
                row[j + 1] = Math.min(Math.min(last[j + 1], row[j]) + 1, last[j] + (a.charAt(i) == b.charAt(j) ? 0 : 1));
            }
            last = row;
        }
        return last[b.length()];
    }
}
