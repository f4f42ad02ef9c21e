CREATE TABLE orders (id bigint PRIMARY KEY, status text, amount numeric(12, 2), at timestamptz);
