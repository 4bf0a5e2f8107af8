-- Customers who may be one person.
CREATE MATERIALIZED VIEW shared_addresses AS
SELECT lower(trim(email)) AS address, array_agg(id ORDER BY id) AS ids,
       array_agg(country::text ORDER BY id) AS countries, string_agg(name, ', ' ORDER BY id) AS names
FROM customers
WHERE email IS NOT NULL
GROUP BY 1
HAVING count(*) > 1;
