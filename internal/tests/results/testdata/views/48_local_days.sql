-- Buyers by day, in the shop's own time.
CREATE MATERIALIZED VIEW local_days AS
SELECT (placed_at AT TIME ZONE 'Europe/Berlin')::date AS day,
       date_trunc('week', placed_at AT TIME ZONE 'Europe/Berlin') AS week, count(DISTINCT customer_id) AS buyers
FROM orders
GROUP BY 1, 2;
