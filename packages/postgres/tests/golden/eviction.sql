-- LEFT_OPEN
SELECT pg_locks.pid, (SELECT has_function_privilege('pg_terminate_backend(integer, bigint)', 'EXECUTE') AND (pg_has_role(pg_roles.oid, 'USAGE') OR pg_has_role('pg_signal_backend', 'USAGE')) AND (NOT pg_roles.rolsuper OR current_setting('is_superuser') = 'on') AS anon_2
FROM pg_stat_activity JOIN pg_roles ON pg_roles.oid = pg_stat_activity.usesysid
WHERE pg_stat_activity.pid = pg_locks.pid) AS anon_1
FROM pg_locks
WHERE pg_locks.locktype = 'advisory' AND pg_locks.database = (SELECT pg_database.oid
FROM pg_database
WHERE pg_database.datname = current_database()) AND pg_locks.objsubid = 1 AND CAST(pg_locks.classid AS BIGINT) = $1::BIGINT AND CAST(pg_locks.objid AS BIGINT) = $2::BIGINT AND (pg_locks.pid NOT IN (SELECT pg_stat_activity.pid
FROM pg_stat_activity
WHERE pg_stat_activity.wait_event = 'SyncRep'));

-- TERMINATE
SELECT pg_terminate_backend(pg_locks.pid) AS pg_terminate_backend_1
FROM pg_locks
WHERE pg_locks.locktype = 'advisory' AND pg_locks.database = (SELECT pg_database.oid
FROM pg_database
WHERE pg_database.datname = current_database()) AND pg_locks.objsubid = 1 AND CAST(pg_locks.classid AS BIGINT) = $1::BIGINT AND CAST(pg_locks.objid AS BIGINT) = $2::BIGINT AND (pg_locks.pid NOT IN (SELECT pg_stat_activity.pid
FROM pg_stat_activity
WHERE pg_stat_activity.wait_event = 'SyncRep')) AND pg_locks.pid = $3::BIGINT;
