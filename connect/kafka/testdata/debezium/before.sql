CREATE TABLE items (
  id int PRIMARY KEY, name text NOT NULL, price numeric(10,2), weight numeric, ratio float8, sold boolean,
  made date, seen timestamp(3), changed timestamp, sent timestamptz, opens time, code uuid, facts jsonb,
  color text DEFAULT 'red', notes text, photo bytea, sizes int[], words text[], codes uuid[]
);
ALTER TABLE items ALTER notes SET STORAGE EXTERNAL, ALTER photo SET STORAGE EXTERNAL, ALTER sizes SET STORAGE EXTERNAL,
  ALTER words SET STORAGE EXTERNAL, ALTER codes SET STORAGE EXTERNAL;
CREATE TABLE carts (id int PRIMARY KEY, notes text);
ALTER TABLE carts ALTER notes SET STORAGE EXTERNAL;
INSERT INTO items VALUES (1, 'bolt', -12.34, 0.125, 'NaN', true, '1969-12-31', '2026-01-05 12:00:00.123', '2026-01-05 12:00:00.123456',
  '2026-01-05 12:00:00.5+02', '08:30:00.25', '6ba7b810-9dad-11d1-80b4-00c04fd430c8', '{"a": 1}', 'blue', 'short', '\x00ff', '{1,2}', '{a,b}', '{}');
INSERT INTO carts VALUES (1, 'first');
