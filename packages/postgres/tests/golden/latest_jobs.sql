-- LOCATE
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, ''::bytea AS anon_1, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS anon_2, substr(alkstore.__alkstore_jobs.headers, 18, 32) AS substr_1, current_setting('transaction_isolation') IN ('repeatable read', 'serializable') AND (xmax <> '0' AND xmax <> xmin) AS anon_3
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs))) UNION ALL SELECT alkstore.__alkstore_dead_jobs.id, alkstore.__alkstore_dead_jobs.queue, ''::bytea AS anon_1, alkstore.__alkstore_dead_jobs.headers, alkstore.__alkstore_dead_jobs.state, alkstore.__alkstore_dead_jobs.priority, alkstore.__alkstore_dead_jobs.run_at, alkstore.__alkstore_dead_jobs.created_at, alkstore.__alkstore_dead_jobs.expires_at, alkstore.__alkstore_dead_jobs.attempts, alkstore.__alkstore_dead_jobs.max_attempts, alkstore.__alkstore_dead_jobs.visibility_timeout_s, alkstore.__alkstore_dead_jobs.backoff_base_s, alkstore.__alkstore_dead_jobs.dead_letter_retention_s, alkstore.__alkstore_dead_jobs.worker_id, alkstore.__alkstore_dead_jobs.claimed_at, alkstore.__alkstore_dead_jobs.claim_expires_at, alkstore.__alkstore_dead_jobs.last_error, alkstore.__alkstore_dead_jobs.died_at, substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) AS substr_2, current_setting('transaction_isolation') IN ('repeatable read', 'serializable') AND (xmax <> '0' AND xmax <> xmin) AS anon_3
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs)));

-- CHECK_LIVE
DO $alkstore$
DECLARE
    usual text = current_setting('lock_timeout');
BEGIN
    PERFORM set_config('lock_timeout', '1ms', true);
    PERFORM 1
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST((current_setting('alkstore.subtransaction')::json ->> 0) AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs))) FOR SHARE SKIP LOCKED;
    RAISE SQLSTATE 'AK001';
EXCEPTION
    WHEN lock_not_available THEN PERFORM set_config('alkstore.subtransaction', '', true);
    WHEN SQLSTATE 'AK001' THEN NULL;
END $alkstore$;

-- CHECK_DEAD
DO $alkstore$
DECLARE
    usual text = current_setting('lock_timeout');
BEGIN
    PERFORM set_config('lock_timeout', '1ms', true);
    PERFORM 1
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST((current_setting('alkstore.subtransaction')::json ->> 0) AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs))) FOR SHARE SKIP LOCKED;
    RAISE SQLSTATE 'AK001';
EXCEPTION
    WHEN lock_not_available THEN PERFORM set_config('alkstore.subtransaction', '', true);
    WHEN SQLSTATE 'AK001' THEN NULL;
END $alkstore$;

-- HAS_JOB
SELECT CASE WHEN current_setting('transaction_isolation') = 'repeatable read' THEN CASE WHEN ((SELECT count(*) AS count_1
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ($1::VARCHAR || '')) AND NOT (xmax <> '0' AND xmax <> xmin)) > 0) THEN true END WHEN current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN NULL ELSE (SELECT count(*) AS count_2
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ($1::VARCHAR || ''))) + (SELECT count(*) AS count_3
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = ($1::VARCHAR || ''))) > 0 END AS anon_1;
