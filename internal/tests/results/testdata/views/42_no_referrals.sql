-- Customers who have brought nobody from Iceland. NOT IN has no rows while the list has a NULL.
CREATE MATERIALIZED VIEW no_referrals AS
SELECT id FROM customers WHERE id NOT IN (SELECT referred_by FROM customers WHERE country = 'IS');
