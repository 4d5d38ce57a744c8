-- CANDIDATES
SELECT (SELECT group_concat(json_array(queues."key", EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at <= :now AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now)), EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at < :now), (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.expires_at <= :now)) OR (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'ready' AND __alkstore_jobs.expires_at <= :now)))) AS group_concat_1
FROM json_each(:queues) AS queues
WHERE (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at <= :now AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now))) OR (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at < :now)) OR (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.expires_at <= :now)) OR (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'ready' AND __alkstore_jobs.expires_at <= :now))) AS anon_1, (SELECT group_concat((SELECT group_concat(json_array(first."key", first.priority, first.run_at, first.id)) AS group_concat_3
FROM (SELECT queues."key" AS "key", __alkstore_jobs.priority AS priority, __alkstore_jobs.run_at AS run_at, __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND __alkstore_jobs.queue = queues.value AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now) ORDER BY __alkstore_jobs.priority DESC, __alkstore_jobs.run_at, __alkstore_jobs.id
 LIMIT :depth OFFSET 0) AS first)) AS group_concat_2
FROM json_each(:queues) AS queues) AS anon_2;

-- FITTING_CANDIDATES
SELECT (SELECT group_concat(json_array(queues."key", EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at <= :now AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now)), EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at < :now), (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.expires_at <= :now)) OR (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'ready' AND __alkstore_jobs.expires_at <= :now)))) AS group_concat_1
FROM json_each(:queues) AS queues
WHERE (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at <= :now AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now))) OR (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at < :now)) OR (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.expires_at <= :now)) OR (EXISTS (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'ready' AND __alkstore_jobs.expires_at <= :now))) AS anon_1, (SELECT group_concat((SELECT group_concat(json_array(first."key", first.priority, first.run_at, first.id)) AS group_concat_3
FROM (SELECT queues."key" AS "key", __alkstore_jobs.priority AS priority, __alkstore_jobs.run_at AS run_at, __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND __alkstore_jobs.queue = queues.value AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now) AND length(__alkstore_jobs.payload) <= :writable ORDER BY __alkstore_jobs.priority DESC, __alkstore_jobs.run_at, __alkstore_jobs.id
 LIMIT :depth OFFSET 0) AS first)) AS group_concat_2
FROM json_each(:queues) AS queues) AS anon_2;

-- READ
SELECT __alkstore_jobs.id, __alkstore_jobs.payload, __alkstore_jobs.headers, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts + 1 AS anon_1, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, :now AS anon_2, CASE WHEN (__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + __alkstore_jobs.visibility_timeout_s END AS anon_3, __alkstore_jobs.last_error
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids);

-- READ_IF_SMALL
SELECT __alkstore_jobs.id, CASE WHEN (length(__alkstore_jobs.payload) <= :share) THEN __alkstore_jobs.payload END AS anon_1, __alkstore_jobs.headers, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts + 1 AS anon_2, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, :now AS anon_3, CASE WHEN (__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + __alkstore_jobs.visibility_timeout_s END AS anon_4, __alkstore_jobs.last_error
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids);

-- SIZES
SELECT __alkstore_jobs.id, length(__alkstore_jobs.payload) AS length_1
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids);
