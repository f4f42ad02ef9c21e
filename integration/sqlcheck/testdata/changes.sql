UPDATE a SET n = 1.000, j = '{"a":1}' WHERE id = 1;
INSERT INTO a VALUES (6, 2, '7', 5, 'ab', '2'), (8, 1, '3', 1, 'a', '3');
UPDATE b SET id = 5 WHERE id = 2;
UPDATE a SET k = 3 WHERE id = 3; UPDATE b SET k = 2 WHERE id = 7;
DELETE FROM a WHERE id IN (1, 2);
TRUNCATE a;
DELETE FROM b;
