CREATE TABLE events (
  event_type int,
  `dateTime` timestamp(3),
  person ROW<id bigint, name string, city string, state string>,
  auction ROW<id bigint, itemName string, description string, initialBid bigint, reserve bigint, expires timestamp(3), seller bigint,
    category bigint, extra string>,
  bid ROW<auction bigint, bidder bigint, price bigint, channel string, url string, extra string>,
  WATERMARK FOR `dateTime` AS `dateTime` - interval '4' second
) WITH ('connector' = 'kafka', 'format' = 'json', 'scan.startup.mode' = 'earliest-offset', $OPTIONS);

CREATE VIEW person (id, name, city, state, date_time) AS
SELECT person.id, person.name, person.city, person.state, `dateTime` FROM events WHERE event_type = 0;

CREATE VIEW auction (id, item_name, description, initial_bid, reserve, date_time, expires, seller, category, extra) AS
SELECT auction.id, auction.itemName, auction.description, auction.initialBid, auction.reserve, `dateTime`, auction.expires, auction.seller,
  auction.category, auction.extra
FROM events WHERE event_type = 1;

CREATE VIEW bid (auction, bidder, price, channel, url, date_time, extra) AS
SELECT bid.auction, bid.bidder, bid.price, bid.channel, bid.url, `dateTime`, bid.extra FROM events WHERE event_type = 2;

CREATE VIEW auction_versions AS SELECT id, reserve, date_time
FROM (SELECT id, reserve, date_time, row_number() OVER (PARTITION BY id ORDER BY date_time DESC) AS place FROM auction) WHERE place = 1;
