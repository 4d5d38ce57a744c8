-- PROMOTE
WITH chosen AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.priority AS priority, alkstore.__alkstore_jobs.run_at AS run_at, alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT $3::BIGINT OFFSET 0),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (SELECT pg_advisory_xact_lock(hashtextextended($1::VARCHAR, 7020103762068006256)) IS NOT NULL AS anon_1) AND alkstore.__alkstore_jobs.id = ANY (array((SELECT chosen.id
FROM chosen))) AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs SKIP LOCKED),
promoted AS
(UPDATE alkstore.__alkstore_jobs SET state='ready' WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))))
 SELECT chosen.priority, chosen.run_at, chosen.id, count(*) OVER () AS found
FROM chosen ORDER BY chosen.priority, chosen.run_at DESC, chosen.id DESC
 LIMIT 1 OFFSET 0;

-- PROMOTE_BEST
WITH chosen AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.priority AS priority, alkstore.__alkstore_jobs.run_at AS run_at, alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $3::BIGINT OFFSET 0),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (SELECT pg_advisory_xact_lock(hashtextextended($1::VARCHAR, 7020103762068006256)) IS NOT NULL AS anon_1) AND alkstore.__alkstore_jobs.id = ANY (array((SELECT chosen.id
FROM chosen))) AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs SKIP LOCKED),
promoted AS
(UPDATE alkstore.__alkstore_jobs SET state='ready' WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))))
 SELECT chosen.priority, chosen.run_at, chosen.id, count(*) OVER () AS found
FROM chosen ORDER BY chosen.priority, chosen.run_at DESC, chosen.id DESC
 LIMIT 1 OFFSET 0;

-- PROMOTE_TIED
WITH chosen AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.priority AS priority, alkstore.__alkstore_jobs.run_at AS run_at, alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id > $2::BIGINT AND alkstore.__alkstore_jobs.id <= $3::BIGINT AND (alkstore.__alkstore_jobs.queue || '') = $1::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.priority + 0 = $4::BIGINT AND alkstore.__alkstore_jobs.run_at + 0 = $5::BIGINT AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id
 LIMIT $7::BIGINT OFFSET 0),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (SELECT pg_advisory_xact_lock(hashtextextended($1::VARCHAR, 7020103762068006256)) IS NOT NULL AS anon_1) AND alkstore.__alkstore_jobs.id = ANY (array((SELECT chosen.id
FROM chosen))) AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs SKIP LOCKED),
promoted AS
(UPDATE alkstore.__alkstore_jobs SET state='ready' WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))))
 SELECT chosen.priority, chosen.run_at, chosen.id, count(*) OVER () AS found
FROM chosen ORDER BY chosen.priority, chosen.run_at DESC, chosen.id DESC
 LIMIT 1 OFFSET 0;

-- PROMOTE_FEW
WITH due AS MATERIALIZED
(SELECT (queues.value #>> '{}') AS queue, array((SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 50 OFFSET 0)) AS ids
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues),
few AS MATERIALIZED
(SELECT due.queue AS queue, due.ids AS ids, pg_try_advisory_xact_lock(hashtextextended(due.queue, 7020103762068006256)) AS is_ours
FROM due
WHERE cardinality(due.ids) < 50),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT unnest(few.ids) AS unnest_1
FROM few
WHERE few.is_ours))) AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs SKIP LOCKED),
promoted AS
(UPDATE alkstore.__alkstore_jobs SET state='ready' WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))))
 SELECT few.queue, few.is_ours
FROM few;

-- CHECK_FRONTIER
SELECT (SELECT count(ahead.id) >= $1::BIGINT AS anon_1
FROM (SELECT anon_2.id AS id
FROM (SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.queue = $2::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.priority > $4::BIGINT ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $1::BIGINT OFFSET 0) AS anon_2 UNION ALL SELECT anon_3.id AS id
FROM (SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.queue = $2::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.priority = $4::BIGINT AND (alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id) <= ($5::BIGINT, $6::BIGINT) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $1::BIGINT OFFSET 0) AS anon_3) AS ahead) AS enough, (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $2::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.run_at < $5::BIGINT AND alkstore.__alkstore_jobs.priority >= $4::BIGINT ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $2::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.run_at = $5::BIGINT AND alkstore.__alkstore_jobs.priority > $4::BIGINT ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $2::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.run_at > $5::BIGINT AND alkstore.__alkstore_jobs.priority > $4::BIGINT ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS overtaken;
