-- SEND
INSERT INTO messages (payload_type, payload_data, enqueued_at, visible_at, attempt) VALUES (:type, :data, :now, :now, 0);

-- SEND_TWO
INSERT INTO messages (payload_type, payload_data, enqueued_at, visible_at, attempt) VALUES (:type_0, :data_0, :now, :now, 0), (:type_1, :data_1, :now, :now, 0);

-- DUE
SELECT messages.id
FROM messages
WHERE messages.visible_at <= :now ORDER BY messages.enqueued_at, messages.id
 LIMIT :limit OFFSET 0;

-- BACKLOG
SELECT messages.id
FROM messages
WHERE messages.visible_at <= :now
 LIMIT 1 OFFSET 500;

-- DUE_BY_ID
SELECT messages.id
FROM messages
WHERE (messages.id NOT IN (SELECT other.id
FROM messages AS other
WHERE other.visible_at > :now)) ORDER BY messages.id
 LIMIT :limit OFFSET 0;

-- ORDER
SELECT (SELECT min(messages.id) AS min_1
FROM messages) AS anon_1, (SELECT max(messages.id) AS max_1
FROM messages) AS anon_2, (SELECT max(messages.id) AS max_2
FROM messages
WHERE messages.id > :id AND messages.enqueued_at < (SELECT other.enqueued_at
FROM messages AS other
WHERE other.id < messages.id ORDER BY other.id DESC
 LIMIT 1 OFFSET 0)) AS anon_3;

-- LOOK
SELECT CAST(messages.payload_type AS BLOB) AS payload_type, CAST(messages.payload_data AS BLOB) AS payload_data, CASE WHEN (typeof(messages.attempt) = 'integer') THEN messages.attempt END AS anon_1
FROM messages
WHERE messages.id = :id;

-- CLAIM
UPDATE messages SET visible_at=(:now + 30000), attempt=(messages.attempt + 1), receipt_handle=:receipt WHERE messages.id = :id RETURNING payload_type, payload_data, attempt;

-- ACK
DELETE FROM messages WHERE messages.id = :id AND messages.receipt_handle = :receipt;

-- NACK
UPDATE messages SET visible_at=:now WHERE messages.id = :id AND messages.receipt_handle = :receipt;

-- RENEW
UPDATE messages SET visible_at=(:now + :milliseconds) WHERE messages.id = :id AND messages.receipt_handle = :receipt AND messages.visible_at > :now;

-- EXISTS
SELECT messages.id
FROM messages
WHERE messages.id = :id;

-- PURGE
DELETE FROM messages;

-- STATS
SELECT count(*) AS count_1, count(CASE WHEN (messages.visible_at <= :now) THEN 1 END) AS count_2, count(CASE WHEN (messages.visible_at > :now) THEN messages.receipt_handle END) AS count_3
FROM messages;
