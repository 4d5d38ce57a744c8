-- KEEP
INSERT INTO __alkstore_finished_jobs (ref, job_id, task, queue, state, arguments, headers, priority, attempts, worker, error, enqueued_at, started_at, finished_at, keep_until, details) SELECT substr(__alkstore_jobs.headers, 18, 32) AS substr_1, __alkstore_jobs.id, json_extract(copies.value, '$[3]') AS json_extract_1, json_extract(copies.value, '$[4]') AS json_extract_2, 'succeeded', ((CAST(__alkstore_jobs.payload AS TEXT))) AS anon_1, ('{}') AS anon_2, __alkstore_jobs.priority, __alkstore_jobs.attempts, __alkstore_jobs.worker_id, __alkstore_jobs.last_error, __alkstore_jobs.created_at, json_extract(copies.value, '$[1]') AS json_extract_3, json_extract(copies.value, '$[2]') AS json_extract_4, json_extract(copies.value, '$[5]') AS json_extract_5, (json_extract(copies.value, '$[6]')) AS anon_3
FROM json_each(:copies) AS copies JOIN __alkstore_jobs ON __alkstore_jobs.id = json_extract(copies.value, '$[0]')
WHERE +__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :now AND ((CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || CAST(__alkstore_jobs.claimed_at AS TEXT) || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_1
FROM json_each(:fences) AS fences) OR (CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || '-' || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_2
FROM json_each(:fences) AS fences)) ON CONFLICT (ref) DO UPDATE SET job_id = excluded.job_id, task = excluded.task, queue = excluded.queue, state = excluded.state, arguments = excluded.arguments, headers = excluded.headers, priority = excluded.priority, attempts = excluded.attempts, worker = excluded.worker, error = excluded.error, enqueued_at = excluded.enqueued_at, started_at = excluded.started_at, finished_at = excluded.finished_at, keep_until = excluded.keep_until, details = excluded.details;

-- ACK
DELETE FROM __alkstore_jobs WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids) AND +__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :now AND ((CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || CAST(__alkstore_jobs.claimed_at AS TEXT) || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_2
FROM json_each(:fences) AS fences) OR (CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || '-' || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_3
FROM json_each(:fences) AS fences));

-- ACK_EACH
DELETE FROM __alkstore_jobs WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids) AND +__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :now AND ((CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || CAST(__alkstore_jobs.claimed_at AS TEXT) || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_2
FROM json_each(:fences) AS fences) OR (CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || '-' || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_3
FROM json_each(:fences) AS fences)) RETURNING id;

-- LIVE
SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids) AND +__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :now AND ((CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || CAST(__alkstore_jobs.claimed_at AS TEXT) || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_2
FROM json_each(:fences) AS fences) OR (CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || '-' || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_3
FROM json_each(:fences) AS fences));

-- EXTEND
UPDATE __alkstore_jobs SET claim_expires_at=CASE WHEN (:seconds > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + :seconds END WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids) AND +__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :now AND ((CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || CAST(__alkstore_jobs.claimed_at AS TEXT) || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_2
FROM json_each(:fences) AS fences) OR (CAST(__alkstore_jobs.id AS TEXT) || ' ' || CAST(__alkstore_jobs.attempts AS TEXT) || ' ' || '-' || ' ' || __alkstore_jobs.queue) IN (SELECT fences.value AS value_3
FROM json_each(:fences) AS fences)) RETURNING id;

-- RETRY
UPDATE __alkstore_jobs SET state=CASE WHEN (:delay > 0) THEN 'delayed' ELSE 'ready' END, run_at=CASE WHEN (:delay > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + :delay END, worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL, last_error=:last_error WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids);

-- RELEASE
UPDATE __alkstore_jobs SET state=CASE WHEN (__alkstore_jobs.run_at > :now) THEN 'delayed' ELSE 'ready' END, attempts=(__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL, last_error=coalesce(:last_error, __alkstore_jobs.last_error) WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids);

-- SNOOZE
UPDATE __alkstore_jobs SET state='delayed', run_at=CASE WHEN (:delay > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + :delay END, attempts=(__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL, last_error=coalesce(:last_error, __alkstore_jobs.last_error) WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids);

-- REFUND
UPDATE __alkstore_jobs SET attempts=(__alkstore_jobs.attempts - 1), last_error=coalesce(:last_error, __alkstore_jobs.last_error) WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids);

-- WAIT
UPDATE __alkstore_jobs SET state='delayed', run_at=CASE WHEN (:delay > 9223372036854775807 - (:now)) THEN 9223372036854775807 ELSE (:now) + :delay END, attempts=(__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL, last_error=coalesce(:last_error, __alkstore_jobs.last_error), wait_reason=:reason, wait_since=coalesce(:since, (:now)), wait_until=CASE WHEN (:delay > 9223372036854775807 - (:now)) THEN 9223372036854775807 ELSE (:now) + :delay END WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids);

-- PUT_RECORD
INSERT INTO __alkstore_records ("key", value, version, expires_at, owner) VALUES (:key, :value, :version, CASE WHEN (:ttl > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + :ttl END, :owner) ON CONFLICT ("key") DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner;

-- DELETE_RECORDS
DELETE FROM __alkstore_records WHERE __alkstore_records."key" IN (SELECT json_extract(deletions.value, '$[0]') AS json_extract_1
FROM json_each(:deletions) AS deletions) AND (+__alkstore_records."key", __alkstore_records.version) IN (SELECT json_extract(deletions.value, '$[0]') AS json_extract_2, json_extract(deletions.value, '$[1]') AS json_extract_3
FROM json_each(:deletions) AS deletions);
