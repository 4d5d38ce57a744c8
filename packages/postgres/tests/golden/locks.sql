-- LAST_HOLDER
SELECT alkstore.__alkstore_locks.owner, alkstore.__alkstore_locks.token, alkstore.__alkstore_locks.expires_at >= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS live
FROM alkstore.__alkstore_locks
WHERE alkstore.__alkstore_locks.name = $2::VARCHAR;

-- TAKE
WITH previous AS MATERIALIZED
(SELECT alkstore.__alkstore_locks.owner AS owner, alkstore.__alkstore_locks.token AS token, alkstore.__alkstore_locks.expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS live
FROM alkstore.__alkstore_locks
WHERE alkstore.__alkstore_locks.name = $2::VARCHAR FOR UPDATE),
token AS
(INSERT INTO alkstore.__alkstore_sequences (name, value) SELECT 'lock', 1
WHERE NOT (EXISTS (SELECT *
FROM previous
WHERE previous.live)) ON CONFLICT (name) DO UPDATE SET value = (alkstore.__alkstore_sequences.value + 1) RETURNING alkstore.__alkstore_sequences.value)
 INSERT INTO alkstore.__alkstore_locks (name, owner, token, expires_at) SELECT $2::VARCHAR AS anon_2, $3::VARCHAR AS anon_3, token.value, CASE WHEN ($4::BIGINT > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $4::BIGINT END AS anon_4
FROM token ON CONFLICT (name) DO UPDATE SET owner = excluded.owner, token = excluded.token, expires_at = excluded.expires_at WHERE alkstore.__alkstore_locks.expires_at < (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) RETURNING alkstore.__alkstore_locks.token * CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT) AS anon_1;

-- RENEW
UPDATE alkstore.__alkstore_locks SET expires_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END WHERE alkstore.__alkstore_locks.name = $3::VARCHAR AND alkstore.__alkstore_locks.token = $4::BIGINT AND alkstore.__alkstore_locks.expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_locks.owner = $5::VARCHAR;

-- RELEASE
DELETE FROM alkstore.__alkstore_locks WHERE alkstore.__alkstore_locks.name = $1::VARCHAR AND alkstore.__alkstore_locks.token = $2::BIGINT AND alkstore.__alkstore_locks.expires_at >= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_locks.owner = $4::VARCHAR;
