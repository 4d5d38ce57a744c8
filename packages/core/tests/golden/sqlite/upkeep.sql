-- TO_SWEEP
SELECT queues.value AS value_1
FROM json_each(:queues) AS queues
WHERE (SELECT __alkstore_jobs.expires_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'ready' AND __alkstore_jobs.expires_at <= :now ORDER BY __alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT __alkstore_jobs.expires_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.expires_at <= :now ORDER BY __alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT __alkstore_jobs.expires_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'expired' AND __alkstore_jobs.expires_at <= :now ORDER BY __alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT __alkstore_jobs.expires_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'processing' AND __alkstore_jobs.expires_at <= :now ORDER BY __alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT __alkstore_dead_jobs.retained_until
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.queue = queues.value AND __alkstore_dead_jobs.retained_until < :now ORDER BY __alkstore_dead_jobs.retained_until
 LIMIT 1 OFFSET 0) IS NOT NULL;

-- COUNT_READY
SELECT __alkstore_jobs.queue, count(*) AS count_1
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now) GROUP BY __alkstore_jobs.queue;

-- WITH_DUE_JOBS
WITH RECURSIVE delayed(name) AS
(SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.queue > delayed.name ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_1
FROM delayed
WHERE delayed.name IS NOT NULL)
 SELECT queues.name
FROM (SELECT delayed.name AS name
FROM delayed
WHERE delayed.name IS NOT NULL) AS queues
WHERE (SELECT __alkstore_jobs.run_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.name AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at <= :now ORDER BY __alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL;

-- COUNT_DUE
SELECT count(*) AS count_1
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at <= :now AND __alkstore_jobs.queue = :queue AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now);

-- UNREPORTED
SELECT __alkstore_dead_jobs.id, __alkstore_dead_jobs.queue, (x'') AS payload, __alkstore_dead_jobs.headers, __alkstore_dead_jobs.state, __alkstore_dead_jobs.priority, __alkstore_dead_jobs.run_at, __alkstore_dead_jobs.created_at, __alkstore_dead_jobs.expires_at, __alkstore_dead_jobs.attempts, __alkstore_dead_jobs.max_attempts, __alkstore_dead_jobs.visibility_timeout_s, __alkstore_dead_jobs.backoff_base_s, __alkstore_dead_jobs.dead_letter_retention_s, __alkstore_dead_jobs.worker_id, __alkstore_dead_jobs.claimed_at, __alkstore_dead_jobs.claim_expires_at, __alkstore_dead_jobs.last_error, __alkstore_dead_jobs.died_at
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.queue IN (SELECT queues.value AS value_1
FROM json_each(:queues) AS queues) AND __alkstore_dead_jobs.died_at >= :since AND __alkstore_dead_jobs.reported IS NULL
 LIMIT :limit OFFSET 0;

-- MARK_REPORTED
UPDATE __alkstore_dead_jobs SET reported=1 WHERE __alkstore_dead_jobs.id IN (SELECT __alkstore_dead_jobs.id
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids));
