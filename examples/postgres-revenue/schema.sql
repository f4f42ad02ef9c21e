CREATE TABLE customers (id bigint PRIMARY KEY, name text NOT NULL, country text NOT NULL);
CREATE TABLE orders (id bigint PRIMARY KEY, customer bigint NOT NULL REFERENCES customers, cents bigint NOT NULL, at timestamptz NOT NULL);
CREATE TABLE revenue (day date, country text, cents bigint NOT NULL, PRIMARY KEY (day, country));

INSERT INTO customers VALUES (1, 'Ada', 'GB'), (2, 'Emmy', 'DE'), (3, 'Alan', 'GB');
INSERT INTO orders VALUES
  (1, 1, 1200, '2026-03-02 09:00Z'),
  (2, 2, 500, '2026-03-01 15:00Z'),
  (3, 3, 300, '2026-03-01 10:00Z'),
  (4, 1, 450, '2026-03-01 23:00Z');
