INSERT INTO items (id, name, color) VALUES (2, 'nut', NULL), (3, 'gone', 'blue'), (4, 'moved', 'blue');
INSERT INTO items (id, name, color, notes, photo, sizes, words, codes) VALUES (5, 'large', 'blue', repeat('n', 2100), repeat('p', 2100)::bytea,
  array_fill(7, '{520}'), array_fill(repeat('w', 1100), '{2}'), array_fill('6ba7b810-9dad-11d1-80b4-00c04fd430c8'::uuid, '{130}'));
UPDATE items SET price = 99.5 WHERE id = 5;
DELETE FROM items WHERE id = 3;
UPDATE items SET id = 40 WHERE id = 4;
TRUNCATE carts;
INSERT INTO carts VALUES (2, repeat('n', 2100));
UPDATE carts SET id = 3;
