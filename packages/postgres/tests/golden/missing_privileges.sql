-- MISSING
SELECT needs.name, needs.privilege
FROM (SELECT class.oid AS oid, CAST(class.relname AS TEXT) AS name, class.relkind = 'S' AS is_sequence, unnest(CASE WHEN (class.relkind = 'S') THEN ARRAY['USAGE', 'SELECT'] WHEN (class.relname IN ('__alkstore_revision', '__alkstore_version')) THEN ARRAY['SELECT'] ELSE ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE'] END) AS privilege
FROM pg_catalog.pg_class AS class JOIN pg_catalog.pg_namespace ON pg_catalog.pg_namespace.oid = class.relnamespace
WHERE pg_catalog.pg_namespace.nspname = $1::VARCHAR AND class.relname ~ '^__alkstore' AND class.relkind IN ('r', 'p', 'S')) AS needs
WHERE NOT CAST(CASE WHEN needs.is_sequence THEN has_sequence_privilege(needs.oid, needs.privilege) ELSE has_table_privilege(needs.oid, needs.privilege) END AS BOOLEAN) ORDER BY needs.is_sequence, needs.name, needs.privilege;

-- ROLE
SELECT quote_ident(current_user);
