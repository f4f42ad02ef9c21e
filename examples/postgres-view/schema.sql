CREATE TABLE customers (id bigint PRIMARY KEY, name text NOT NULL, country text NOT NULL);
CREATE TABLE orders (id bigint PRIMARY KEY, customer bigint NOT NULL REFERENCES customers, cents bigint NOT NULL);

INSERT INTO customers VALUES (1, 'Ada', 'GB'), (2, 'Emmy', 'DE'), (3, 'Alan', 'GB'), (4, 'Mary', 'GB');
INSERT INTO orders VALUES (1, 1, 1200), (2, 2, 500), (3, 3, 300), (4, 1, 450), (5, 4, 100);
