-- A database with everything that logical replication does not carry, or carries badly. It runs as a superuser, on
-- PostgreSQL 12 or later.
CREATE EXTENSION pg_trgm;
ALTER DATABASE shop SET search_path = "$user", public, "Odd, ""schema""";
ALTER DATABASE shop SET DateStyle = 'SQL, DMY';
ALTER DATABASE shop SET extra_float_digits = -3;
ALTER ROLE reader IN DATABASE shop SET statement_timeout = '1min';
COMMENT ON DATABASE shop IS 'it''s the shop';
REVOKE TEMPORARY ON DATABASE shop FROM PUBLIC;
GRANT CREATE ON SCHEMA public TO app;
SET ROLE app;

CREATE TYPE mood AS ENUM ('low', 'high');
CREATE TABLE customers (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text NOT NULL, mood mood, seen timestamptz DEFAULT '2026-03-04',
    score float8 DEFAULT random(), visits int NOT NULL DEFAULT 0, shout text GENERATED ALWAYS AS (upper(name)) STORED, gone int);
ALTER TABLE customers DROP COLUMN gone;
CREATE INDEX ON customers USING gin (name gin_trgm_ops);
INSERT INTO customers (name, mood) SELECT E'tab\t\\ and\nline é' || n, 'low' FROM generate_series(1, 2000) n;

CREATE TABLE orders (id serial, customer bigint NOT NULL REFERENCES customers, day date NOT NULL, PRIMARY KEY (id, day))
    PARTITION BY RANGE (day);
CREATE TABLE orders_2025 PARTITION OF orders FOR VALUES FROM ('2025-01-01') TO ('2026-01-01');
CREATE TABLE orders_rest PARTITION OF orders DEFAULT;
INSERT INTO orders (customer, day) SELECT 1 + n % 2000, date '2025-12-01' + n % 60 FROM generate_series(1, 5000) n;

-- Without a key, and with types that have no equality.
CREATE TABLE events (n int, payload json, place point, tags json[], doubled int GENERATED ALWAYS AS (2 * n) STORED);
INSERT INTO events SELECT n % 50, '{"a": 1}', point(1, 2), ARRAY['[]'::json] FROM generate_series(1, 200) n;
CREATE TABLE deferred (id int PRIMARY KEY DEFERRABLE, n int);
CREATE TABLE anonymous (id int PRIMARY KEY, n int);
ALTER TABLE anonymous REPLICA IDENTITY NOTHING;
CREATE TABLE derived (n int, id int GENERATED ALWAYS AS (n + 1) STORED PRIMARY KEY, m int);
INSERT INTO deferred VALUES (1, 0);
INSERT INTO anonymous VALUES (1, 0);
INSERT INTO derived (n, m) VALUES (1, 0);
CREATE TABLE no_columns ();
INSERT INTO no_columns DEFAULT VALUES;
CREATE TABLE parent (id int PRIMARY KEY);
CREATE TABLE child (extra text) INHERITS (parent);
INSERT INTO parent VALUES (1);
INSERT INTO child VALUES (2, 'x');

CREATE UNLOGGED TABLE sessions (id serial PRIMARY KEY, customer bigint REFERENCES customers);
CREATE SEQUENCE tickets;
CREATE SEQUENCE unused;
SELECT setval('unused', 700, false);

CREATE TABLE audit (id serial PRIMARY KEY, customer bigint);
CREATE FUNCTION note_visit() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN INSERT INTO public.audit (customer) VALUES (NEW.id); RETURN NULL; END $$;
CREATE TRIGGER noted AFTER UPDATE ON customers FOR EACH ROW EXECUTE FUNCTION note_visit();
ALTER TABLE customers ENABLE ALWAYS TRIGGER noted;

CREATE TABLE secrets (id serial PRIMARY KEY, tenant name);
INSERT INTO secrets (tenant) VALUES ('app'), ('other');
ALTER TABLE secrets ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own ON secrets USING (tenant = current_user);

CREATE MATERIALIZED VIEW busy AS SELECT c.mood, count(*) AS orders FROM orders o JOIN customers c ON c.id = o.customer GROUP BY c.mood;
CREATE MATERIALIZED VIEW all_busy AS SELECT sum(a.orders) AS pairs FROM busy a, busy b;
CREATE MATERIALIZED VIEW never AS SELECT 1 AS one WITH NO DATA;

SELECT lo_from_bytea(7001, convert_to(repeat('large', 200000), 'UTF8')), lo_create(7002), lo_from_bytea(7003, 'goes');
GRANT SELECT ON LARGE OBJECT 7001 TO reader;
COMMENT ON LARGE OBJECT 7001 IS 'a picture';

CREATE SCHEMA "Odd, ""schema""";
CREATE TABLE "Odd, ""schema"""."it's {a} %s; table" ("select" serial PRIMARY KEY, hash text, base int);
INSERT INTO "Odd, ""schema"""."it's {a} %s; table" (hash) VALUES ('x');
CREATE PUBLICATION downstream FOR TABLE customers;
GRANT SELECT ON customers TO readers;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO readers;
