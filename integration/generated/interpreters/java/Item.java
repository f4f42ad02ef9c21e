/** What every stream has. The functions change the items that they get and those that they have emitted, as programs often do. */
public class Item {
    public String key;
    public String tag;
    public long n;

    public Item() {}

    public Item(String key, String tag, long n) {
        this.key = key;
        this.tag = tag;
        this.n = n;
    }
}
