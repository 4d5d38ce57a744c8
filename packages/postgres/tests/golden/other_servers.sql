-- IDENTIFY
SELECT has_table_privilege(to_regclass('pg_dist_partition'), 'SELECT'), strpos(version(), 'CockroachDB') > 0, strpos(version(), '-YB-') > 0, CASE WHEN has_schema_privilege(to_regnamespace('sys'), 'USAGE') THEN to_regproc('sys.dsql_major_version') IS NOT NULL END;

-- IS_DISTRIBUTED
SELECT EXISTS (SELECT *
FROM pg_dist_partition) AS anon_1;
