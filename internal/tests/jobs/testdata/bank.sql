-- Follows pgbench --initialize. Each account belongs to a desk, which is in a town.
CREATE TABLE desks (did int PRIMARY KEY, town int NOT NULL, opened bigint NOT NULL);
INSERT INTO desks SELECT i, i, 0 FROM generate_series(0, 999) i;
ALTER TABLE pgbench_accounts ADD did int NOT NULL DEFAULT 0;
ALTER TABLE pgbench_accounts ALTER did TYPE int USING aid % 1000, ADD FOREIGN KEY (did) REFERENCES desks;
ALTER TABLE pgbench_history ADD hid bigserial PRIMARY KEY;
CREATE PUBLICATION askback FOR TABLE pgbench_accounts, pgbench_tellers, pgbench_branches, pgbench_history, desks;

CREATE TABLE placed (aid bigint PRIMARY KEY, region bigint NOT NULL, cents bigint NOT NULL);
CREATE TABLE richest (LIKE placed INCLUDING ALL);
CREATE TABLE totals (region bigint PRIMARY KEY, edition bigint, accounts bigint, cents bigint, least bigint, most bigint,
	best bigint, opened bigint, tellers bigint, branches bigint, history bigint);

-- What PostgreSQL computes for an edition of the job.
CREATE FUNCTION region(n bigint, edition int) RETURNS bigint IMMUTABLE RETURN n % (7 - 2 * edition);
CREATE FUNCTION placed_of(e int) RETURNS SETOF placed STABLE BEGIN ATOMIC
	SELECT aid, region(town, e), abalance FROM pgbench_accounts JOIN desks USING (did);
END;
CREATE FUNCTION richest_of(e int) RETURNS SETOF richest STABLE BEGIN ATOMIC
	SELECT aid, region, cents FROM (SELECT *, row_number() OVER (PARTITION BY region ORDER BY cents DESC, aid DESC) n FROM placed_of(e)) q WHERE n <= 3;
END;
CREATE FUNCTION totals_of(e int) RETURNS SETOF totals STABLE BEGIN ATOMIC
	SELECT region, e, count(*), sum(cents), min(cents), max(cents), max(cents),
		(SELECT sum(opened) FROM desks WHERE region(did, e) = region),
		(SELECT sum(tbalance) FROM pgbench_tellers WHERE region(tid, e) = region),
		(SELECT coalesce(sum(bbalance), 0) FROM pgbench_branches WHERE region(bid, e) = region),
		(SELECT coalesce(sum(delta), 0) FROM pgbench_history WHERE region(tid, e) = region AND e = 2)
	FROM placed_of(e) GROUP BY region;
END;

-- Each commit of a target leaves a row here. The trigger raises nothing, since the mirror would try again.
CREATE TABLE commits (n bigserial, target text, edition bigint, fine bool, rows text);
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('audit.done', true) = 'yes' THEN
		RETURN NULL;
	END IF;
	PERFORM set_config('audit.done', 'yes', true);
	IF TG_TABLE_NAME = 'totals' THEN
		INSERT INTO commits (target, edition, fine, rows) SELECT 'totals', min(edition),
			min(edition) = max(edition) AND count(*) = 7 - 2 * min(edition) AND bool_and(best = most AND "least" <= most)
			AND sum(cents) = sum(tellers) AND sum(cents) = sum(branches) AND sum(history) = sum(cents) * (min(edition) - 1)
			AND sum(accounts) = 100000 + sum(opened), string_agg(totals::text, ' ') FROM totals;
	ELSE
		INSERT INTO commits (target, fine, rows) SELECT 'richest', count(*) IN (3, 5) AND bool_and(n = 3), string_agg(q::text, ' ')
			FROM (SELECT region, count(*) n FROM richest GROUP BY region) q;
	END IF;
	RETURN NULL;
END$$;
CREATE CONSTRAINT TRIGGER audit AFTER INSERT OR UPDATE OR DELETE ON totals INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION audit();
CREATE CONSTRAINT TRIGGER audit AFTER INSERT OR UPDATE OR DELETE ON richest INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION audit();
