-- Who buys on the web and in the app, and never in the store. Guests count as one buyer.
CREATE MATERIALIZED VIEW both_channels AS
SELECT customer_id FROM orders WHERE channel = 'web'
INTERSECT
SELECT customer_id FROM orders WHERE channel = 'app'
EXCEPT
SELECT customer_id FROM orders WHERE channel = 'store';
