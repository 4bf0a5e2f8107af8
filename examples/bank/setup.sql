-- The tables of the example. The server needs wal_level = logical.
CREATE TABLE branches (id bigint PRIMARY KEY, region text NOT NULL);
CREATE TABLE accounts (id bigint PRIMARY KEY, branch bigint NOT NULL REFERENCES branches, cents bigint NOT NULL);
CREATE TABLE totals (region text PRIMARY KEY, cents bigint NOT NULL);
CREATE PUBLICATION askback FOR TABLE accounts, branches;

INSERT INTO branches VALUES (0, 'north'), (1, 'south'), (2, 'east'), (3, 'east');
INSERT INTO accounts SELECT n, n % 4, 1000 FROM generate_series(0, 99) n;
