-- The three dearest products of each category, with their places.
CREATE MATERIALIZED VIEW dearest_products AS
SELECT * FROM (
    SELECT category_id, name, price,
           row_number() OVER (PARTITION BY category_id ORDER BY price DESC, name COLLATE "C") AS place
    FROM products
) ranked
WHERE place <= 3;
