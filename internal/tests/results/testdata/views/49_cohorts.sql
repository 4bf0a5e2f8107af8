-- How many of a month's new customers buy in each month.
CREATE MATERIALIZED VIEW cohorts AS
SELECT date_trunc('month', c.created_at) AS cohort, date_trunc('month', o.placed_at) AS month,
       count(DISTINCT c.id) AS buyers
FROM customers c
LEFT JOIN orders o ON o.customer_id = c.id
GROUP BY 1, 2;
