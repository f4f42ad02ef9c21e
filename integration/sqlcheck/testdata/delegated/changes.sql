INSERT INTO p (id, k, s, n) VALUES (6, 2, E'it''s "$1", {\\}', 3), (7, 1, 'alps', 1.0), (8, 3, '', 4), (9, 3, '9', 4);
UPDATE p SET k = 2, s = 'Alps', path = 'a' WHERE k = 0; UPDATE q SET t = 'É' WHERE id = 1;
DELETE FROM p WHERE id IN (1, 2); INSERT INTO q VALUES (5, 2, 'A', 'b');
TRUNCATE p;
