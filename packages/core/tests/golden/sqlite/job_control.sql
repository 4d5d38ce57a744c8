-- FIND_JOBS
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, __alkstore_jobs.payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE (__alkstore_jobs.id IN (SELECT __alkstore_jobs.id
FROM json_each(:refs) AS refs LEFT OUTER JOIN __alkstore_jobs ON (+__alkstore_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_jobs.headers < '{"alkstore-ref":#' AND __alkstore_jobs.headers > ('{"alkstore-ref":"' || refs.value || '"') AND __alkstore_jobs.headers < ('{"alkstore-ref":"' || refs.value || '#')))) UNION ALL SELECT __alkstore_dead_jobs.id, __alkstore_dead_jobs.queue, __alkstore_dead_jobs.payload, __alkstore_dead_jobs.headers, __alkstore_dead_jobs.state, __alkstore_dead_jobs.priority, __alkstore_dead_jobs.run_at, __alkstore_dead_jobs.created_at, __alkstore_dead_jobs.expires_at, __alkstore_dead_jobs.attempts, __alkstore_dead_jobs.max_attempts, __alkstore_dead_jobs.visibility_timeout_s, __alkstore_dead_jobs.backoff_base_s, __alkstore_dead_jobs.dead_letter_retention_s, __alkstore_dead_jobs.worker_id, __alkstore_dead_jobs.claimed_at, __alkstore_dead_jobs.claim_expires_at, __alkstore_dead_jobs.last_error, __alkstore_dead_jobs.died_at
FROM __alkstore_dead_jobs
WHERE (__alkstore_dead_jobs.id IN (SELECT __alkstore_dead_jobs.id
FROM json_each(:refs) AS refs LEFT OUTER JOIN __alkstore_dead_jobs ON (+__alkstore_dead_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_dead_jobs.headers < '{"alkstore-ref":#' AND __alkstore_dead_jobs.headers > ('{"alkstore-ref":"' || refs.value || '"') AND __alkstore_dead_jobs.headers < ('{"alkstore-ref":"' || refs.value || '#'))));

-- LOCATE_JOBS
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, (x'') AS payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE (__alkstore_jobs.id IN (SELECT __alkstore_jobs.id
FROM json_each(:refs) AS refs LEFT OUTER JOIN __alkstore_jobs ON (+__alkstore_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_jobs.headers < '{"alkstore-ref":#' AND __alkstore_jobs.headers > ('{"alkstore-ref":"' || refs.value || '"') AND __alkstore_jobs.headers < ('{"alkstore-ref":"' || refs.value || '#')))) UNION ALL SELECT __alkstore_dead_jobs.id, __alkstore_dead_jobs.queue, (x'') AS payload, __alkstore_dead_jobs.headers, __alkstore_dead_jobs.state, __alkstore_dead_jobs.priority, __alkstore_dead_jobs.run_at, __alkstore_dead_jobs.created_at, __alkstore_dead_jobs.expires_at, __alkstore_dead_jobs.attempts, __alkstore_dead_jobs.max_attempts, __alkstore_dead_jobs.visibility_timeout_s, __alkstore_dead_jobs.backoff_base_s, __alkstore_dead_jobs.dead_letter_retention_s, __alkstore_dead_jobs.worker_id, __alkstore_dead_jobs.claimed_at, __alkstore_dead_jobs.claim_expires_at, __alkstore_dead_jobs.last_error, __alkstore_dead_jobs.died_at
FROM __alkstore_dead_jobs
WHERE (__alkstore_dead_jobs.id IN (SELECT __alkstore_dead_jobs.id
FROM json_each(:refs) AS refs LEFT OUTER JOIN __alkstore_dead_jobs ON (+__alkstore_dead_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_dead_jobs.headers < '{"alkstore-ref":#' AND __alkstore_dead_jobs.headers > ('{"alkstore-ref":"' || refs.value || '"') AND __alkstore_dead_jobs.headers < ('{"alkstore-ref":"' || refs.value || '#'))));

-- ENDED_REFS
SELECT refs.value AS value_1
FROM json_each(:refs) AS refs
WHERE (SELECT count(*) AS count_1
FROM __alkstore_jobs
WHERE (+__alkstore_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_jobs.headers < '{"alkstore-ref":#' AND __alkstore_jobs.headers > ('{"alkstore-ref":"' || refs.value || '"') AND __alkstore_jobs.headers < ('{"alkstore-ref":"' || refs.value || '#')) AND coalesce(__alkstore_jobs.expires_at > :now, 1) = 1) = 0;

-- CLAIMED_REFS
SELECT __alkstore_jobs.id, CASE WHEN (substr(__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"') THEN substr(__alkstore_jobs.headers, 18, 32) END AS ref
FROM __alkstore_jobs
WHERE (__alkstore_jobs.id IN (SELECT __alkstore_jobs.id
FROM json_each(:refs) AS refs LEFT OUTER JOIN __alkstore_jobs ON (+__alkstore_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_jobs.headers < '{"alkstore-ref":#' AND __alkstore_jobs.headers > ('{"alkstore-ref":"' || refs.value || '"') AND __alkstore_jobs.headers < ('{"alkstore-ref":"' || refs.value || '#')))) AND +__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :at UNION ALL SELECT __alkstore_jobs.id, CASE WHEN (substr(__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"') THEN substr(__alkstore_jobs.headers, 18, 32) END AS ref
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND __alkstore_jobs.queue IN (SELECT queues.value AS value_1
FROM json_each(:queues) AS queues) AND __alkstore_jobs.claim_expires_at >= :at;

-- SNOOZE
UPDATE __alkstore_jobs SET state='delayed', run_at=CASE WHEN (:delay > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + :delay END, attempts=(__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL WHERE __alkstore_jobs.id IN (SELECT json_extract(claims.value, '$[0]') AS json_extract_1
FROM json_each(:claims) AS claims) AND (__alkstore_jobs.id, __alkstore_jobs.attempts) IN (SELECT json_extract(claims.value, '$[0]') AS json_extract_1, json_extract(claims.value, '$[1]') AS json_extract_2
FROM json_each(:claims) AS claims) AND __alkstore_jobs.queue = :queue AND +__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :now;

-- PROMOTE
UPDATE __alkstore_jobs SET state='ready', run_at=:now WHERE __alkstore_jobs.id = :id AND __alkstore_jobs.queue = :queue AND +__alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at > :now;

-- PROMOTE_TO
UPDATE __alkstore_jobs SET state='ready', run_at=CASE WHEN (:run_at < :now) THEN :run_at ELSE :now END WHERE __alkstore_jobs.id = :id AND __alkstore_jobs.queue = :queue AND +__alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at > :now;

-- PROMOTE_MANY
UPDATE __alkstore_jobs SET state='ready', run_at=:now WHERE __alkstore_jobs.id IN (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT json_extract(jobs.value, '$[1]') AS json_extract_1
FROM json_each(:jobs) AS jobs) AND (+__alkstore_jobs.queue, __alkstore_jobs.id) IN (SELECT json_extract(jobs.value, '$[0]') AS json_extract_2, json_extract(jobs.value, '$[1]') AS json_extract_1
FROM json_each(:jobs) AS jobs) AND +__alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at > :now ORDER BY __alkstore_jobs.id);

-- DELETE_UNCLAIMED
DELETE FROM __alkstore_jobs WHERE __alkstore_jobs.id = :id AND __alkstore_jobs.queue = :queue AND (__alkstore_jobs.state != 'processing' OR __alkstore_jobs.claim_expires_at < :now);

-- DELETE_UNCLAIMED_MANY
DELETE FROM __alkstore_jobs WHERE __alkstore_jobs.id IN (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT json_extract(jobs.value, '$[1]') AS json_extract_1
FROM json_each(:jobs) AS jobs) AND (+__alkstore_jobs.queue, __alkstore_jobs.id) IN (SELECT json_extract(jobs.value, '$[0]') AS json_extract_2, json_extract(jobs.value, '$[1]') AS json_extract_1
FROM json_each(:jobs) AS jobs) AND (__alkstore_jobs.state != 'processing' OR __alkstore_jobs.claim_expires_at < :now) ORDER BY __alkstore_jobs.id) RETURNING id;
