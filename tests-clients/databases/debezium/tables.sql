CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION ltree;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE DOMAIN pos AS integer CHECK (VALUE > 0); CREATE DOMAIN amount AS numeric(8,3);
CREATE TYPE pair AS (a int, b text);
CREATE SCHEMA "Other";

CREATE TABLE types (
    id serial PRIMARY KEY, b boolean, b1 bit(1), b5 bit(5), b12 bit(12), b16 bit(16), bv bit varying(12), i2 smallint,
    i4 integer NOT NULL DEFAULT 7, i8 bigint, o oid, f4 real, f8 double precision, n numeric, n10 numeric(10,2), n5 numeric(5),
    n38 numeric(38,0), m money, c char(5), c1 char, v varchar(10), vf varchar, t text DEFAULT 'x', ci citext, ch "char",
    ip inet, net cidr, mac macaddr, mac8 macaddr8, r4 int4range, rn numrange, rt tsrange, rd daterange, r8 int8range,
    rtz tstzrange, j json, jb jsonb, h hstore, x xml, u uuid, e mood, l ltree, tsv tsvector, by bytea, p point, dom pos, am amount);
CREATE TABLE times (
    id int PRIMARY KEY, d date, ti time, ti0 time(0), ti1 time(1), ti3 time(3), ti6 time(6), tiz timetz, tiz3 timetz(3), ts timestamp,
    ts0 timestamp(0), ts3 timestamp(3), ts6 timestamp(6), tz timestamptz, tz0 timestamptz(0), tz3 timestamptz(3), iv interval);
CREATE TABLE arrays (
    id int PRIMARY KEY, i2 smallint[], i4 integer[], i8 bigint[], two int[][], t text[], v varchar(3)[], n10 numeric(10,2)[], n numeric[],
    d date[], ti time[], ts timestamp[], tz timestamptz[], u uuid[], b boolean[], f8 float8[], f4 real[], j json[], h hstore[],
    by bytea[], ip inet[]);
CREATE TABLE others (id int PRIMARY KEY, bx box, li line, pg polygon, ci circle, mr int4multirange, pr pair, lsn pg_lsn, t text);
CREATE TABLE defaults (
    id int PRIMARY KEY, a smallint NOT NULL DEFAULT 3, b bigint NOT NULL DEFAULT -5, c real NOT NULL DEFAULT 1.5, d float8 DEFAULT 2.5,
    e text NOT NULL, f varchar(5) DEFAULT NULL, g date NOT NULL DEFAULT '2020-02-03', h timestamp NOT NULL DEFAULT '2020-02-03 01:02:03',
    i timestamptz DEFAULT now(), j uuid NOT NULL DEFAULT gen_random_uuid(), k json DEFAULT '{"a":1}', l boolean NOT NULL,
    m numeric NOT NULL DEFAULT 1.25, n int[] DEFAULT '{1}', o bytea NOT NULL DEFAULT '\x01', p time DEFAULT '01:02:03',
    q interval DEFAULT '1 day', r numeric(5,2) NOT NULL, s bytea NOT NULL, t timestamp NOT NULL, u int DEFAULT 1+2, v text DEFAULT upper('x'),
    w numeric(5,2) DEFAULT 1, x timestamptz NOT NULL DEFAULT '2020-01-01 00:00:00+00', y money DEFAULT 1.5,
    z uuid DEFAULT 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', aa bit(4) DEFAULT B'0101', bb oid DEFAULT 5, cc real NOT NULL, dd float8 NOT NULL,
    ee date NOT NULL, ff uuid NOT NULL, gg int[] NOT NULL, hh json NOT NULL, ii smallint NOT NULL, jj bigint NOT NULL, kk time NOT NULL,
    ll timestamptz NOT NULL, mm numeric NOT NULL, nn bit(3) NOT NULL, oo interval NOT NULL, pp text DEFAULT current_user,
    qq date DEFAULT current_date, rr boolean DEFAULT (random() > 2), ss int NOT NULL DEFAULT floor(random())::int,
    tt numeric(5,2) NOT NULL DEFAULT round(1.5), uu char(4) NOT NULL DEFAULT 'it''s');
CREATE TABLE two_keys (b int NOT NULL, a int NOT NULL, t text, PRIMARY KEY (a, b));
CREATE TABLE no_key (a int, b text);
CREATE TABLE whole (id int PRIMARY KEY, big text, n int);
ALTER TABLE whole REPLICA IDENTITY FULL;
CREATE TABLE large (id int PRIMARY KEY, big text, n int);
CREATE TABLE "Other"."Mixed Case" ("Id" int PRIMARY KEY, "Va-lue" text);
