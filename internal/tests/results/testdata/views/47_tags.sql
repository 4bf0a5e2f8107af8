-- What the products of each tag are like.
CREATE MATERIALIZED VIEW tags AS
SELECT tag, count(*) AS products, bool_and(active) AS all_active, avg(weight_kg) AS mean_weight,
       round(stddev(price), 2) AS spread
FROM products, unnest(tags) AS tag
GROUP BY tag;
