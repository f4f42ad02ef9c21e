import io.holdfast.functions.Collector;
import java.io.Serializable;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** A node of integration/generated/job, with its functions that have no state. */
public final class Node implements Serializable {
    static final long ORIGIN = 1_700_000_040_000L;
    static final long TOMBSTONE = -1;
    static final int RANKS = 2;

    /** The nodes that have failed in this process. Each subtask has a copy of its node, so a field would not do. */
    private static final Set<String> FAILED = ConcurrentHashMap.newKeySet();

    public String job, id, kind, aggregate, policy, calendar, zone;
    public List<String> in = List.of();
    public boolean observed, lateOutput, left, full, once;
    public long disorder, by, delay, size, slide, offset, gap, count, lateness, early, lower, upper, fails;
    int padding;

    void check(long n) {
        if (fails != 0 && n % fails == 0 && (!once || FAILED.add(job + " " + id))) {
            throw new IllegalArgumentException(id + " fails for " + n);
        }
    }

    void decode(String value, Collector<Item> out) {
        String[] words = value.split(" ");
        if (words.length == 2) {
            check(Long.parseLong(words[1]));
            out.collect(new Item(words[0], words[1] + "_".repeat(padding), Long.parseLong(words[1])));
        }
    }

    Item map(Item item) throws InterruptedException {
        Thread.sleep(delay);
        item.n += by;
        check(item.n - by);
        return item;
    }

    void split(Item item, Collector<Item> out) {
        out.collect(item);
        item.n++;
        item.tag += "'";
        out.collect(item);
    }

    Item rekey(Item item) {
        item.tag = item.key + ":" + item.tag;
        item.key = "r" + item.n % by;
        return item;
    }

    Item pair(Item first, Item second) {
        if (first == null) {
            return pair(new Item(second.key, "none", 0), second);
        }
        long n = (first.n * 31 + (second == null ? 0 : second.n)) % 1000;
        check(n);
        return new Item(first.key, first.tag + "+" + (second == null ? "none" : second.tag), n);
    }
}
