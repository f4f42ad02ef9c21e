"""Inserts each order of orders.csv into MySQL or MariaDB once. It needs `pip install PyMySQL`, and these tables:

    CREATE TABLE orders (customer VARCHAR(100) NOT NULL, amount DECIMAL(12, 2) NOT NULL) ENGINE = InnoDB;
    CREATE TABLE sink_positions (sink VARBINARY(512) PRIMARY KEY, position BIGINT NOT NULL) ENGINE = InnoDB;

MYSQL_OPTIONS names an option file whose [client] section has the host, port, user, password and database:

    MYSQL_OPTIONS=shop.cnf holdfast run --local -- python to_mysql.py
"""
import os

import pymysql

import holdfast as hf


def store(batch: hf.Committed[dict[str, str]]) -> None:
    """Writes the orders and the batch's position in one transaction. The position's row lock makes a second writer wait."""
    with pymysql.connect(read_default_file=os.environ["MYSQL_OPTIONS"], read_timeout=60) as db, db.cursor() as cursor:
        cursor.execute("INSERT INTO sink_positions VALUES (%s, -1) ON DUPLICATE KEY UPDATE sink = sink", [batch.sink])
        advance = "UPDATE sink_positions SET position = %s WHERE sink = %s AND position < %s"
        if cursor.execute(advance, [batch.position, batch.sink, batch.position]):
            cursor.executemany("INSERT INTO orders (customer, amount) VALUES (%(customer)s, %(amount)s)", batch.values)
        db.commit()


if __name__ == "__main__":
    env = hf.StreamExecutionEnvironment()
    orders = env.from_source(hf.FileSource("orders.csv", hf.Csv("customer STRING NOT NULL, amount DECIMAL(12,2) NOT NULL")))
    orders.sink_committed(store)
    env.execute("orders-to-mysql")
