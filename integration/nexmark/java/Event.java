/** A person, an auction or a bid. Flink needs public classes and fields for its fast serializer, and arrays in place of lists. */
public class Event {
    public int kind;
    /** A person has no auction and no price. */
    public long auction = -1;
    public long person;
    public long price = -1;
    public long time;
    public String channel;
    public String url;
    public String extra;
    /** Null except in large events. */
    public Details details;

    /** The nested part of a large event. */
    public static class Details {
        public Seller seller;
        public String[] tags;
        public Item[] items;
    }

    /** Who sells the items. */
    public static class Seller {
        public String name;
        public double rating;
        public Address address;
    }

    /** Where a seller lives. */
    public static class Address {
        public String street;
        public String city;
        public String zip;
    }

    /** One thing that is for sale. */
    public static class Item {
        public String sku;
        public String title;
        public int quantity;
        public double price;
    }
}
