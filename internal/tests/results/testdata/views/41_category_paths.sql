-- Each category with its path from the root.
CREATE MATERIALIZED VIEW category_paths AS
WITH RECURSIVE tree AS (
    SELECT id, name AS path, 1 AS depth FROM categories WHERE parent_id IS NULL
    UNION ALL
    SELECT c.id, t.path || ' > ' || c.name, t.depth + 1 FROM categories c JOIN tree t ON t.id = c.parent_id
)
SELECT * FROM tree;
