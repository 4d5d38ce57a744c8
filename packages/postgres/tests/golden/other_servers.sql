-- IDENTIFY
SELECT has_table_privilege(to_regclass('pg_dist_partition'), 'SELECT'), strpos(version(), 'CockroachDB') > 0, strpos(version(), '-YB-') > 0, EXISTS (SELECT 1 FROM pg_proc WHERE proname = 'dsql_major_version');

-- IS_DISTRIBUTED
SELECT EXISTS (SELECT *
FROM pg_dist_partition) AS anon_1;
