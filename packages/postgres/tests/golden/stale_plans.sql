-- OUTGROWN
SELECT pg_catalog.pg_relation_size(oid) / 8192 / 2 > relpages + 16
FROM pg_catalog.pg_class
WHERE pg_catalog.pg_class.oid = to_regclass($1::VARCHAR) AND (EXISTS (SELECT *
FROM pg_catalog.pg_prepared_statements
WHERE pg_catalog.pg_prepared_statements.generic_plans > 0));
