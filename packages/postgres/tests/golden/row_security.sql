-- SECURED
SELECT CAST(class.relname AS TEXT) AS relname
FROM pg_catalog.pg_class AS class JOIN pg_catalog.pg_namespace ON pg_catalog.pg_namespace.oid = class.relnamespace
WHERE pg_catalog.pg_namespace.nspname = $1::VARCHAR AND class.relname ~ '^__alkstore' AND row_security_active(class.oid) ORDER BY class.relname;

-- MAY_READ_POLICIES
SELECT has_table_privilege('pg_catalog.pg_policy', 'SELECT');

-- WITHOUT_POLICY
SELECT CAST(class.relname AS TEXT) AS relname
FROM pg_catalog.pg_class AS class JOIN pg_catalog.pg_namespace ON pg_catalog.pg_namespace.oid = class.relnamespace
WHERE pg_catalog.pg_namespace.nspname = $1::VARCHAR AND class.relname ~ '^__alkstore' AND row_security_active(class.oid) AND NOT (EXISTS (SELECT *
FROM pg_catalog.pg_policy
WHERE pg_catalog.pg_policy.polrelid = class.oid AND EXISTS (SELECT FROM unnest(polroles) AS r WHERE r = 0 OR pg_has_role(r, 'USAGE')) AND polpermissive AND polcmd IN ('*', 'r'))) AND pg_relation_size(class.oid) > 0 ORDER BY class.relname;

-- WITHOUT_FULL_POLICY
SELECT CAST(class.relname AS TEXT) AS relname
FROM pg_catalog.pg_class AS class JOIN pg_catalog.pg_namespace ON pg_catalog.pg_namespace.oid = class.relnamespace
WHERE pg_catalog.pg_namespace.nspname = $1::VARCHAR AND class.relname ~ '^__alkstore' AND row_security_active(class.oid) AND (NOT (EXISTS (SELECT *
FROM pg_catalog.pg_policy
WHERE pg_catalog.pg_policy.polrelid = class.oid AND EXISTS (SELECT FROM unnest(polroles) AS r WHERE r = 0 OR pg_has_role(r, 'USAGE')) AND polcmd = '*' AND pg_get_expr(polqual, polrelid) = 'true')) OR (EXISTS (SELECT *
FROM pg_catalog.pg_policy
WHERE pg_catalog.pg_policy.polrelid = class.oid AND EXISTS (SELECT FROM unnest(polroles) AS r WHERE r = 0 OR pg_has_role(r, 'USAGE')) AND NOT pg_catalog.pg_policy.polpermissive))) ORDER BY class.relname;
