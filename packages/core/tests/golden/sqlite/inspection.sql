-- STATS
SELECT ready.jobs AS ready, due.jobs AS due, (SELECT count(*) AS count_1
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.run_at > :now AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now)) AS delayed, (SELECT count(*) AS count_2
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.claim_expires_at >= :now) AS live, (SELECT count(*) AS count_3
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND __alkstore_jobs.queue = :queue AND __alkstore_jobs.claim_expires_at < :now AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now)) AS lapsed, (SELECT count(*) AS count_4
FROM __alkstore_jobs
WHERE (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.state IN ('delayed', 'expired', 'ready') AND __alkstore_jobs.expires_at <= :now) AS expired, (SELECT count(*) AS count_5
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND __alkstore_jobs.queue = :queue AND __alkstore_jobs.claim_expires_at < :now AND __alkstore_jobs.expires_at <= :now) AS lapsed_and_expired, (SELECT count(*) AS count_6
FROM __alkstore_dead_jobs
WHERE (__alkstore_dead_jobs.queue = :queue)) AS dead, ready.oldest AS oldest_ready, due.oldest AS oldest_due, :now AS read_at
FROM (SELECT count(*) AS jobs, min(__alkstore_jobs.run_at) AS oldest
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND (__alkstore_jobs.queue = :queue) AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now)) AS ready JOIN (SELECT count(*) AS jobs, min(__alkstore_jobs.run_at) AS oldest
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.run_at <= :now AND (__alkstore_jobs.expires_at IS NULL OR __alkstore_jobs.expires_at > :now)) AS due ON 1 = 1;

-- NEARBY_JOBS
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, __alkstore_jobs.payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE +__alkstore_jobs.queue = :queue AND __alkstore_jobs.id > :after_id AND __alkstore_jobs.id < (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.id > :after_id ORDER BY __alkstore_jobs.id
 LIMIT 1 OFFSET 0) + :span ORDER BY __alkstore_jobs.id
 LIMIT :limit OFFSET 0;

-- NEARBY_PENDING
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, __alkstore_jobs.payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE +__alkstore_jobs.queue = :queue AND __alkstore_jobs.id > :after_id AND __alkstore_jobs.id < (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.id > :after_id ORDER BY __alkstore_jobs.id
 LIMIT 1 OFFSET 0) + :span AND __alkstore_jobs.state != 'processing' ORDER BY __alkstore_jobs.id
 LIMIT :limit OFFSET 0;

-- LIVE_IDS
SELECT found.id
FROM (SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'expired' AND __alkstore_jobs.expires_at IS NOT NULL AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id) AS found ORDER BY found.id + 0
 LIMIT :limit OFFSET 0;

-- LIST_JOBS
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, __alkstore_jobs.payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT found.id
FROM (SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'expired' AND __alkstore_jobs.expires_at IS NOT NULL AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id) AS found ORDER BY found.id + 0
 LIMIT :limit OFFSET 0) ORDER BY __alkstore_jobs.id + 0;

-- LIST_PENDING
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, __alkstore_jobs.payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT found.id
FROM (SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'expired' AND __alkstore_jobs.expires_at IS NOT NULL AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id) AS found ORDER BY found.id + 0
 LIMIT :limit OFFSET 0) ORDER BY __alkstore_jobs.id + 0;

-- LIST_PROCESSING
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, __alkstore_jobs.payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT found.id
FROM (SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id) AS found ORDER BY found.id + 0
 LIMIT :limit OFFSET 0) ORDER BY __alkstore_jobs.id + 0;

-- PREVIEW_JOB
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, CASE WHEN (length(__alkstore_jobs.payload) <= 16777216) THEN __alkstore_jobs.payload END AS payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.id = :id AND __alkstore_jobs.queue = :queue UNION ALL SELECT __alkstore_dead_jobs.id, __alkstore_dead_jobs.queue, CASE WHEN (length(__alkstore_dead_jobs.payload) <= 16777216) THEN __alkstore_dead_jobs.payload END AS payload, __alkstore_dead_jobs.headers, __alkstore_dead_jobs.state, __alkstore_dead_jobs.priority, __alkstore_dead_jobs.run_at, __alkstore_dead_jobs.created_at, __alkstore_dead_jobs.expires_at, __alkstore_dead_jobs.attempts, __alkstore_dead_jobs.max_attempts, __alkstore_dead_jobs.visibility_timeout_s, __alkstore_dead_jobs.backoff_base_s, __alkstore_dead_jobs.dead_letter_retention_s, __alkstore_dead_jobs.worker_id, __alkstore_dead_jobs.claimed_at, __alkstore_dead_jobs.claim_expires_at, __alkstore_dead_jobs.last_error, __alkstore_dead_jobs.died_at
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.id = :id AND __alkstore_dead_jobs.queue = :queue;

-- PREVIEW_NEARBY_JOBS
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, CASE WHEN (length(__alkstore_jobs.payload) <= 16777216) THEN __alkstore_jobs.payload END AS payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE +__alkstore_jobs.queue = :queue AND __alkstore_jobs.id > :after_id AND __alkstore_jobs.id < (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.id > :after_id ORDER BY __alkstore_jobs.id
 LIMIT 1 OFFSET 0) + :span ORDER BY __alkstore_jobs.id
 LIMIT :limit OFFSET 0;

-- PREVIEW_NEARBY_PENDING
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, CASE WHEN (length(__alkstore_jobs.payload) <= 16777216) THEN __alkstore_jobs.payload END AS payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE +__alkstore_jobs.queue = :queue AND __alkstore_jobs.id > :after_id AND __alkstore_jobs.id < (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.id > :after_id ORDER BY __alkstore_jobs.id
 LIMIT 1 OFFSET 0) + :span AND __alkstore_jobs.state != 'processing' ORDER BY __alkstore_jobs.id
 LIMIT :limit OFFSET 0;

-- PREVIEW_JOBS
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, CASE WHEN (length(__alkstore_jobs.payload) <= 16777216) THEN __alkstore_jobs.payload END AS payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT found.id
FROM (SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'expired' AND __alkstore_jobs.expires_at IS NOT NULL AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id) AS found ORDER BY found.id + 0
 LIMIT :limit OFFSET 0) ORDER BY __alkstore_jobs.id + 0;

-- PREVIEW_PENDING
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, CASE WHEN (length(__alkstore_jobs.payload) <= 16777216) THEN __alkstore_jobs.payload END AS payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT found.id
FROM (SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id UNION ALL SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'expired' AND __alkstore_jobs.expires_at IS NOT NULL AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id) AS found ORDER BY found.id + 0
 LIMIT :limit OFFSET 0) ORDER BY __alkstore_jobs.id + 0;

-- PREVIEW_PROCESSING
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, CASE WHEN (length(__alkstore_jobs.payload) <= 16777216) THEN __alkstore_jobs.payload END AS payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT found.id
FROM (SELECT __alkstore_jobs.id + 0 AS id
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND (__alkstore_jobs.queue = :queue) AND __alkstore_jobs.id + 0 > :after_id) AS found ORDER BY found.id + 0
 LIMIT :limit OFFSET 0) ORDER BY __alkstore_jobs.id + 0;

-- PREVIEW_DEAD
SELECT __alkstore_dead_jobs.id, __alkstore_dead_jobs.queue, CASE WHEN (length(__alkstore_dead_jobs.payload) <= 16777216) THEN __alkstore_dead_jobs.payload END AS payload, __alkstore_dead_jobs.headers, __alkstore_dead_jobs.state, __alkstore_dead_jobs.priority, __alkstore_dead_jobs.run_at, __alkstore_dead_jobs.created_at, __alkstore_dead_jobs.expires_at, __alkstore_dead_jobs.attempts, __alkstore_dead_jobs.max_attempts, __alkstore_dead_jobs.visibility_timeout_s, __alkstore_dead_jobs.backoff_base_s, __alkstore_dead_jobs.dead_letter_retention_s, __alkstore_dead_jobs.worker_id, __alkstore_dead_jobs.claimed_at, __alkstore_dead_jobs.claim_expires_at, __alkstore_dead_jobs.last_error, __alkstore_dead_jobs.died_at
FROM __alkstore_dead_jobs
WHERE (unlikely(__alkstore_dead_jobs.queue = :queue)) AND __alkstore_dead_jobs.id > :after_id ORDER BY (__alkstore_dead_jobs.id), __alkstore_dead_jobs.id
 LIMIT :limit OFFSET 0;

-- CLAIMS
SELECT __alkstore_jobs.id, __alkstore_jobs.worker_id, __alkstore_jobs.run_at, __alkstore_jobs.claim_expires_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND (__alkstore_jobs.queue = :queue);

-- SEARCH_RETRIES
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, __alkstore_jobs.payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, NULL AS died_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids) AND lower(__alkstore_jobs.last_error) LIKE lower(:pattern) ESCAPE '/' ORDER BY __alkstore_jobs.id + 0
 LIMIT :limit OFFSET 0;

-- DEAD_ERRORS
SELECT __alkstore_dead_jobs.id, substr(__alkstore_dead_jobs.last_error, 1, 160) AS substr_1, __alkstore_dead_jobs.died_at
FROM __alkstore_dead_jobs
WHERE (unlikely(__alkstore_dead_jobs.queue = :queue)) AND __alkstore_dead_jobs.id > :after_id ORDER BY (__alkstore_dead_jobs.id), __alkstore_dead_jobs.id
 LIMIT :limit OFFSET 0;

-- NEXT_DUE
SELECT times.queue, :now AS anon_1, times.run_at, times.deadline
FROM (SELECT queues.value AS queue, (SELECT __alkstore_jobs.run_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.queue = queues.value AND coalesce(__alkstore_jobs.expires_at > :now, 1) = 1 ORDER BY __alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) AS run_at, (SELECT __alkstore_jobs.claim_expires_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND __alkstore_jobs.queue = queues.value AND coalesce(__alkstore_jobs.expires_at > :now, 1) = 1 ORDER BY __alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0) AS deadline
FROM json_each(:queues) AS queues
 LIMIT 9223372036854775807 OFFSET 0) AS times
WHERE times.run_at IS NOT NULL OR times.deadline IS NOT NULL;

-- QUEUE_NAMES
WITH RECURSIVE ready(name) AS
(SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'ready' AND __alkstore_jobs.queue > ready.name ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_1
FROM ready
WHERE ready.name IS NOT NULL),
delayed(name) AS
(SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'delayed' AND __alkstore_jobs.queue > delayed.name ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_2
FROM delayed
WHERE delayed.name IS NOT NULL),
processing(name) AS
(SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.state = 'processing' AND __alkstore_jobs.queue > processing.name ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_3
FROM processing
WHERE processing.name IS NOT NULL),
expiring(name) AS
(SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.expires_at IS NOT NULL ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT __alkstore_jobs.queue
FROM __alkstore_jobs
WHERE __alkstore_jobs.expires_at IS NOT NULL AND __alkstore_jobs.queue > expiring.name ORDER BY __alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_4
FROM expiring
WHERE expiring.name IS NOT NULL),
dead(name) AS
(SELECT (SELECT __alkstore_dead_jobs.queue
FROM __alkstore_dead_jobs ORDER BY __alkstore_dead_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT __alkstore_dead_jobs.queue
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.queue > dead.name ORDER BY __alkstore_dead_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_5
FROM dead
WHERE dead.name IS NOT NULL)
 SELECT ready.name
FROM ready
WHERE ready.name IS NOT NULL UNION SELECT delayed.name
FROM delayed
WHERE delayed.name IS NOT NULL UNION SELECT processing.name
FROM processing
WHERE processing.name IS NOT NULL UNION SELECT expiring.name
FROM expiring
WHERE expiring.name IS NOT NULL UNION SELECT dead.name
FROM dead
WHERE dead.name IS NOT NULL;

-- STREAM_NAMES
WITH RECURSIVE published(name) AS
(SELECT (SELECT __alkstore_events.stream
FROM __alkstore_events ORDER BY __alkstore_events.stream
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT __alkstore_events.stream
FROM __alkstore_events
WHERE __alkstore_events.stream > published.name ORDER BY __alkstore_events.stream
 LIMIT 1 OFFSET 0) AS anon_1
FROM published
WHERE published.name IS NOT NULL),
consumed(name) AS
(SELECT (SELECT __alkstore_consumers.stream
FROM __alkstore_consumers ORDER BY __alkstore_consumers.stream
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT __alkstore_consumers.stream
FROM __alkstore_consumers
WHERE __alkstore_consumers.stream > consumed.name ORDER BY __alkstore_consumers.stream
 LIMIT 1 OFFSET 0) AS anon_2
FROM consumed
WHERE consumed.name IS NOT NULL)
 SELECT published.name
FROM published
WHERE published.name IS NOT NULL UNION SELECT consumed.name
FROM consumed
WHERE consumed.name IS NOT NULL;
