-- Orders above their customer's average, and who has brought that customer.
CREATE MATERIALIZED VIEW above_their_usual AS
SELECT o.id, r.name AS referrer
FROM orders o
JOIN customers c ON c.id = o.customer_id
LEFT JOIN customers r ON r.id = c.referred_by
WHERE o.total > (SELECT avg(total) FROM orders own WHERE own.customer_id = o.customer_id);
