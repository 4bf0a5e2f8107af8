-- The stock of two warehouses side by side.
CREATE MATERIALIZED VIEW warehouses_compared AS
SELECT product_id, n.quantity AS north, s.quantity AS south
FROM (SELECT * FROM stock WHERE warehouse = 'north' AND quantity > 0) n
FULL JOIN (SELECT * FROM stock WHERE warehouse = 'south' AND quantity > 0) s USING (product_id);
