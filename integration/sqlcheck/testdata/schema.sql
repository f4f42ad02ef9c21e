CREATE TABLE a (id int PRIMARY KEY, k int, s text, n numeric, v varchar(5) COLLATE "C.utf8", j json, twice numeric(6,1) GENERATED ALWAYS AS (n * 2) STORED);
CREATE TABLE b (id bigint PRIMARY KEY, k smallint, t text COLLATE "POSIX", n numeric(6,2), c char(3));
INSERT INTO a VALUES (1, 0, 'x', 1.0, 'é', '{"a" : 1}'), (2, 1, '2', 1.00, 'a', '[]'), (3, 1, '3', 2.125, 'a ', NULL), (4, NULL, 'é', NULL, NULL, '1'), (5, 2, '2', 1, 'B', '1');
INSERT INTO b VALUES (2, 1, 'é', 1, 'a'), (3, 1, '2', 2, 'B'), (6, NULL, NULL, NULL, NULL), (7, 0, 'x', 1, '2');
CREATE VIEW ratios (number) AS SELECT id, 10 / k AS ratio, k FROM a;
CREATE VIEW nested AS SELECT r.*, t FROM ratios r JOIN b ON b.id = number WHERE b.k IN (1, 2) AND t NOT IN ('y', 'z');
