-- Creates the example's database and user. Run it with psql, as a superuser of a throwaway PostgreSQL.
CREATE ROLE app LOGIN PASSWORD 's3cret';
CREATE DATABASE shop;
\connect shop
CREATE TABLE orders AS SELECT 'tea' AS item;
GRANT SELECT ON orders TO app;
