SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA alkstore;
CREATE FUNCTION alkstore.__alkstore_enqueue() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
    non_blank text =
        $$[^\t-\r\u001c- \u0085\u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]$$;
    moment numeric = extract(epoch FROM clock_timestamp());
    due numeric = coalesce(extract(epoch FROM NEW.run_at), moment);
    stored_queue text = concat_ws('@', NEW.task, NEW.queue);
    payload text = coalesce(NEW.arguments, '{}');
    escaped_task text = NEW.task;
    arguments_type text;
    header_list text;
    has_reserved boolean;
    has_only_strings boolean = false;
    problem text;
BEGIN
    -- A restore without privileges lets any role attach this function to a table of its own.
    IF TG_TABLE_NAME <> '__alkstore_enqueue' OR current_user IS DISTINCT FROM
        (SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = TG_RELID)
    THEN
        RAISE insufficient_privilege USING MESSAGE =
            'alkstore: the view and the function __alkstore_enqueue must have the same owner';
    END IF;
    BEGIN
        arguments_type = json_typeof(CAST(payload AS json));
        SELECT string_agg(concat(',', to_json(key), ':', value), ''),
            bool_or(starts_with(key, 'alkstore-')), bool_and(jsonb_typeof(value) = 'string')
        INTO header_list, has_reserved, has_only_strings
        FROM jsonb_each(CAST(NEW.headers AS jsonb));
    EXCEPTION WHEN data_exception THEN
        NULL;  -- Reported below, because the server's message quotes the data and names no column.
    END;
    problem = CASE
        WHEN NEW.task IS NULL OR NEW.task !~ non_blank THEN 'task must be a name that is not empty'
        WHEN NEW.queue !~ non_blank OR strpos(NEW.queue, '@') > 0
            THEN 'queue must be NULL, or a name that is not empty and has no @'
        WHEN starts_with(NEW.task, '__alkstore_') OR starts_with(NEW.queue, '__alkstore_')
            THEN 'task and queue names that start with __alkstore_ are reserved'
        WHEN length(convert_to(stored_queue, 'UTF8')) > 255
            THEN 'the name task@queue is longer than 255 bytes'
        WHEN length(convert_to(payload, 'UTF8')) > 1048576
            THEN 'arguments are larger than 1 MiB; store the data elsewhere and pass its key'
        WHEN arguments_type IS DISTINCT FROM 'object'
            THEN 'arguments must be a JSON object of values by parameter name'
        WHEN NOT has_only_strings THEN 'headers must be a JSON object of strings without NUL'
        WHEN has_reserved THEN 'header names that start with alkstore- are reserved'
        WHEN length(convert_to(header_list, 'UTF8')) + 1 > 4000
            THEN 'headers are larger than 4000 bytes; put the data into the arguments'
        WHEN due NOT BETWEEN 0 AND 253402300799 THEN 'run_at must be in the years 1970 to 9999'
        WHEN NEW.ref IS NOT NULL THEN 'ref is generated; omit it and use RETURNING ref'
    END;
    IF problem IS NOT NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = 'alkstore: ' || problem;
    END IF;
    NEW.ref = lpad(to_hex(CAST(floor(moment * 1000) AS bigint)), 12, '0')
        || left(encode(sha256(uuid_send(gen_random_uuid())), 'hex'), 20);
    -- Use the priority that workers have published, so that many new jobs delay no urgent one.
    IF NEW.task ~ '[^A-Za-z0-9_.~-]' THEN
        SELECT string_agg(CASE WHEN chr(byte) ~ '[A-Za-z0-9_.~-]' THEN chr(byte)
            ELSE '%' || lpad(upper(to_hex(byte)), 2, '0') END, '' ORDER BY n) INTO escaped_task
        FROM convert_to(NEW.task, 'UTF8') AS bytes, generate_series(1, length(bytes)) AS n,
            get_byte(bytes, n - 1) AS byte;
    END IF;
    EXECUTE concat('INSERT INTO ', quote_ident(TG_TABLE_SCHEMA), '.__alkstore_jobs (queue, ',
        'payload, headers, state, priority, run_at, created_at, attempts, max_attempts, ',
        'visibility_timeout_s, backoff_base_s, dead_letter_retention_s) ',
        'VALUES ($1, $2, $3, $4, coalesce($5, (SELECT CAST(substring(value, $6) AS bigint) FROM ',
        quote_ident(TG_TABLE_SCHEMA), '.__alkstore_records WHERE key = $7), 2147483647), ',
        '$8, $9, 0, 3, 60, 5, 2592000)')
    -- Searches expect no whitespace other than spaces between a name and its value.
    USING stored_queue, convert_to(translate(payload, E'\t\n\r', ''), 'UTF8'),
        concat('{"alkstore-ref":"', NEW.ref, '","alkstore-sent":"hooks',
            CASE WHEN NEW.priority IS NOT NULL THEN ',priority' END, '"', header_list, '}'),
        CASE WHEN due > moment THEN 'delayed' ELSE 'ready' END,
        NEW.priority, '"priority": *(-?[0-9]+)', 'options/' || escaped_task,
        CASE WHEN due > moment THEN ceil(due) ELSE floor(due) END,
        floor(moment);
    RETURN NEW;
END $_$;
CREATE FUNCTION alkstore.__alkstore_made_ready() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    NEW.made_ready = CAST(CAST(pg_catalog.pg_current_xact_id() AS text) AS bigint);
    RETURN NEW;
END $$;
CREATE FUNCTION alkstore.__alkstore_unpin() RETURNS trigger
    LANGUAGE plpgsql
    AS $_$
BEGIN
    EXECUTE concat('INSERT INTO ', quote_ident(TG_TABLE_SCHEMA), '.__alkstore_records ',
        '(key, value, version) VALUES ($1, ''null'', $2) ON CONFLICT DO NOTHING')
    USING concat('gone/', TG_TABLE_NAME, '/', OLD.id), OLD.pinned_ref;
    RETURN NULL;
END $_$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE alkstore.__alkstore_consumers (
    stream text NOT NULL,
    consumer text NOT NULL,
    "offset" bigint NOT NULL
);
CREATE TABLE alkstore.__alkstore_dead_jobs (
    id bigint NOT NULL,
    queue text NOT NULL,
    payload bytea NOT NULL,
    headers text,
    state text NOT NULL,
    priority bigint NOT NULL,
    run_at bigint NOT NULL,
    created_at bigint NOT NULL,
    expires_at bigint,
    attempts bigint NOT NULL,
    max_attempts bigint NOT NULL,
    visibility_timeout_s bigint NOT NULL,
    backoff_base_s bigint NOT NULL,
    dead_letter_retention_s bigint,
    worker_id text,
    claimed_at bigint,
    claim_expires_at bigint,
    last_error text,
    died_at bigint NOT NULL,
    retained_until bigint,
    reported bigint,
    pinned_ref text
);
CREATE VIEW alkstore.__alkstore_enqueue AS
 SELECT NULL::text AS task,
    NULL::text AS arguments,
    NULL::text AS queue,
    NULL::bigint AS priority,
    NULL::timestamp with time zone AS run_at,
    NULL::text AS headers,
    NULL::text AS ref
  WHERE false;
CREATE TABLE alkstore.__alkstore_events (
    "offset" bigint NOT NULL,
    stream text NOT NULL,
    key text,
    payload bytea NOT NULL,
    headers text,
    created_at bigint NOT NULL
);
CREATE SEQUENCE alkstore.__alkstore_events_offset_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE alkstore.__alkstore_events_offset_seq OWNED BY alkstore.__alkstore_events."offset";
CREATE TABLE alkstore.__alkstore_finished_jobs (
    ref text NOT NULL COLLATE pg_catalog."C",
    job_id bigint NOT NULL,
    task text NOT NULL COLLATE pg_catalog."C",
    queue text COLLATE pg_catalog."C",
    state text NOT NULL,
    arguments json NOT NULL,
    headers json NOT NULL,
    priority bigint NOT NULL,
    attempts bigint NOT NULL,
    worker text,
    error text,
    enqueued_at bigint NOT NULL,
    started_at double precision,
    finished_at double precision NOT NULL,
    keep_until bigint NOT NULL,
    details json
)
WITH (autovacuum_vacuum_scale_factor='0.05', autovacuum_analyze_scale_factor='0.02');
CREATE TABLE alkstore.__alkstore_jobs (
    id bigint NOT NULL,
    queue text NOT NULL,
    payload bytea NOT NULL,
    headers text,
    state text NOT NULL,
    priority bigint NOT NULL,
    run_at bigint NOT NULL,
    created_at bigint NOT NULL,
    expires_at bigint,
    attempts bigint NOT NULL,
    max_attempts bigint NOT NULL,
    visibility_timeout_s bigint NOT NULL,
    backoff_base_s bigint NOT NULL,
    dead_letter_retention_s bigint,
    worker_id text,
    claimed_at bigint,
    claim_expires_at bigint,
    last_error text,
    made_ready bigint DEFAULT ((pg_current_xact_id())::text)::bigint NOT NULL,
    wait_reason text,
    wait_since bigint,
    wait_until bigint,
    pinned_ref text
)
WITH (autovacuum_vacuum_threshold='500', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.05', fillfactor='50');
CREATE SEQUENCE alkstore.__alkstore_jobs_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE alkstore.__alkstore_jobs_id_seq OWNED BY alkstore.__alkstore_jobs.id;
CREATE TABLE alkstore.__alkstore_locks (
    name text NOT NULL,
    owner text NOT NULL,
    token bigint NOT NULL,
    expires_at bigint NOT NULL
)
WITH (fillfactor='70', autovacuum_vacuum_threshold='500', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.05');
CREATE TABLE alkstore.__alkstore_records (
    key text NOT NULL COLLATE pg_catalog."C",
    value text NOT NULL,
    version text NOT NULL,
    expires_at bigint,
    owner text
)
WITH (fillfactor='80', autovacuum_vacuum_threshold='500', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.05');
CREATE TABLE alkstore.__alkstore_revision (
    version_num character varying(32) NOT NULL
);
CREATE TABLE alkstore.__alkstore_schedules (
    name text NOT NULL,
    spec text NOT NULL,
    queue text NOT NULL,
    payload bytea NOT NULL,
    priority bigint NOT NULL,
    max_attempts bigint,
    expires bigint,
    headers text,
    next_fire_at bigint NOT NULL
);
CREATE TABLE alkstore.__alkstore_sequences (
    name text NOT NULL,
    value bigint NOT NULL
);
CREATE TABLE alkstore.__alkstore_version (
    version_num character varying(32) NOT NULL
);
ALTER TABLE ONLY alkstore.__alkstore_enqueue ALTER COLUMN ref SET DEFAULT (
CASE current_setting('session_replication_role'::text)
    WHEN 'replica'::text THEN 'alkstore: cannot enqueue while session_replication_role is replica'::text
    ELSE NULL::text
END)::integer;
ALTER TABLE ONLY alkstore.__alkstore_events ALTER COLUMN "offset" SET DEFAULT nextval('alkstore.__alkstore_events_offset_seq'::regclass);
ALTER TABLE ONLY alkstore.__alkstore_jobs ALTER COLUMN id SET DEFAULT nextval('alkstore.__alkstore_jobs_id_seq'::regclass);
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('fa64ea1e82e1206f828ab2a02917c7e9', 4, 'act', 'celery', 'cancelled', '{"then":null}', '{"task-id":"expired"}', 0, 0, 'celery@host:7126:01b027ea', 'expired', 1700000000, NULL, 1700000000, 3276800000, '{"options":["celery",10,60,5,null],"payload": "eyJib2R5IjoiVzF0ZExDQjdJblJvWlc0aU9pQnVkV3hzZlN3Z2V5SmpZV3hzWW1GamEzTWlPaUJ1ZFd4c0xDQWlaWEp5WW1GamEzTWlPaUJ1ZFd4c0xDQWlZMmhoYVc0aU9pQnVkV3hzTENBaVkyaHZjbVFpT2lCdWRXeHNmVjA9IiwiY29udGVudC1lbmNvZGluZyI6InV0Zi04IiwiY29udGVudC10eXBlIjoiYXBwbGljYXRpb24vanNvbiIsImhlYWRlcnMiOnsibGFuZyI6InB5IiwidGFzayI6ImFjdCIsImlkIjoiZXhwaXJlZCIsInNoYWRvdyI6bnVsbCwiZXRhIjpudWxsLCJleHBpcmVzIjoiMjAyMy0xMS0xNVQwMDowMDowMCswMDowMCIsImdyb3VwIjpudWxsLCJncm91cF9pbmRleCI6bnVsbCwicmV0cmllcyI6MCwidGltZWxpbWl0IjpbbnVsbCxudWxsXSwicm9vdF9pZCI6ImV4cGlyZWQiLCJwYXJlbnRfaWQiOm51bGwsImFyZ3NyZXByIjoiKCkiLCJrd2FyZ3NyZXByIjoieyd0aGVuJzogTm9uZX0iLCJvcmlnaW4iOiJnZW43MTI2QGhvc3QiLCJpZ25vcmVfcmVzdWx0IjpmYWxzZSwicmVwbGFjZWRfdGFza19uZXN0aW5nIjowLCJzdGFtcGVkX2hlYWRlcnMiOm51bGwsInN0YW1wcyI6e319LCJwcm9wZXJ0aWVzIjp7ImNvcnJlbGF0aW9uX2lkIjoiZXhwaXJlZCIsInJlcGx5X3RvIjoiMjkxMDNjMWQtOWI4MS0zNTcwLWJjMzQtMTJmNWJjMDdmMDAwIiwiZGVsaXZlcnlfbW9kZSI6MiwiZXhwaXJhdGlvbiI6IjAiLCJkZWxpdmVyeV9pbmZvIjp7ImV4Y2hhbmdlIjoiIiwicm91dGluZ19rZXkiOiJjZWxlcnkifSwicHJpb3JpdHkiOjAsImFsa3N0b3JlX3VucmVkYWN0ZWQiOnsiYXJncyI6e30sImt3YXJncyI6e319LCJib2R5X2VuY29kaW5nIjoiYmFzZTY0IiwiZGVsaXZlcnlfdGFnIjoiODU1NWExMDktM2I0YS00YzJiLWFhN2UtM2U1MTcyNmZiZDM2In19"}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('0b9d6c1e5f0a4c579a443d2f8e7b1a60', 1, 'invoice', 'celery', 'succeeded', '{"args":[4711],"card":"***"}', '{"task-id":"0b9d6c1e-5f0a-4c57-9a44-3d2f8e7b1a60"}', 0, 1, 'celery@host:7126:01b027ea', NULL, 1700000000, 1700000000, 1700000000, 3276800000, '{"options":["celery",10,60,5,null],"payload": "eyJib2R5IjoiVzFzME56RXhYU3dnZXlKallYSmtJam9nSWpReU5ESWdOREkwTWlKOUxDQjdJbU5oYkd4aVlXTnJjeUk2SUc1MWJHd3NJQ0psY25KaVlXTnJjeUk2SUc1MWJHd3NJQ0pqYUdGcGJpSTZJRzUxYkd3c0lDSmphRzl5WkNJNklHNTFiR3g5WFE9PSIsImNvbnRlbnQtZW5jb2RpbmciOiJ1dGYtOCIsImNvbnRlbnQtdHlwZSI6ImFwcGxpY2F0aW9uL2pzb24iLCJoZWFkZXJzIjp7ImxhbmciOiJweSIsInRhc2siOiJpbnZvaWNlIiwiaWQiOiIwYjlkNmMxZS01ZjBhLTRjNTctOWE0NC0zZDJmOGU3YjFhNjAiLCJzaGFkb3ciOm51bGwsImV0YSI6bnVsbCwiZXhwaXJlcyI6bnVsbCwiZ3JvdXAiOm51bGwsImdyb3VwX2luZGV4IjpudWxsLCJyZXRyaWVzIjowLCJ0aW1lbGltaXQiOltudWxsLG51bGxdLCJyb290X2lkIjoiMGI5ZDZjMWUtNWYwYS00YzU3LTlhNDQtM2QyZjhlN2IxYTYwIiwicGFyZW50X2lkIjpudWxsLCJhcmdzcmVwciI6Ils0NzExXSIsImt3YXJnc3JlcHIiOiJ7J2NhcmQnOiAnKioqJ30iLCJvcmlnaW4iOiJnZW43MTI2QGhvc3QiLCJpZ25vcmVfcmVzdWx0IjpmYWxzZSwicmVwbGFjZWRfdGFza19uZXN0aW5nIjowLCJzdGFtcGVkX2hlYWRlcnMiOm51bGwsInN0YW1wcyI6e319LCJwcm9wZXJ0aWVzIjp7ImNvcnJlbGF0aW9uX2lkIjoiMGI5ZDZjMWUtNWYwYS00YzU3LTlhNDQtM2QyZjhlN2IxYTYwIiwicmVwbHlfdG8iOiIyOTEwM2MxZC05YjgxLTM1NzAtYmMzNC0xMmY1YmMwN2YwMDAiLCJrd2FyZ3NyZXByIjoieydjYXJkJzogJyoqKid9IiwiZGVsaXZlcnlfbW9kZSI6MiwiZGVsaXZlcnlfaW5mbyI6eyJleGNoYW5nZSI6IiIsInJvdXRpbmdfa2V5IjoiY2VsZXJ5In0sInByaW9yaXR5IjowLCJhbGtzdG9yZV91bnJlZGFjdGVkIjp7ImFyZ3MiOnt9fSwiYm9keV9lbmNvZGluZyI6ImJhc2U2NCIsImRlbGl2ZXJ5X3RhZyI6IjVjNGFkODdmLTRjMmQtNDk1ZC05YmM3LTg1ODkyNTlkYzA2MiJ9fQ=="}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('5d28a90f4498a81461efbaf6f628a19d', 2, 'act', 'celery', 'failed', '{"args":["naïve ☃"],"then":"fail"}', '{"task-id":"failed"}', 0, 1, 'celery@host:7126:01b027ea', 'ValueError: déclined', 1700000000, 1700000000, 1700000000, 3276800000, '{"options":["celery",10,60,5,null],"timeline": {"error/1": {"attempt": 1, "worker": "celery@host:7126:01b027ea", "from": 1700000000, "at": 1700000000, "error": "ValueError: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"trace.py\", line 564, in trace_task\n    R = retval = fun(*args, **kwargs)\n                 ^^^^^^^^^^^^^^^^^^^^\n  File \"trace.py\", line 883, in __protected_call__\n    return self.run(*args, **kwargs)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"celery_project.py\", line 42, in act\n    return self._act(task, values, then)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"celery_project.py\", line 51, in _act\n    raise ValueError(\"d\u00e9clined\")\nValueError: d\u00e9clined\n"}}, "payload": "eyJib2R5IjoiVzFzaWJtRmNkVEF3WldaMlpTQmNkVEkyTURNaVhTd2dleUowYUdWdUlqb2dJbVpoYVd3aWZTd2dleUpqWVd4c1ltRmphM01pT2lCdWRXeHNMQ0FpWlhKeVltRmphM01pT2lCdWRXeHNMQ0FpWTJoaGFXNGlPaUJiZXlKMFlYTnJJam9nSW1GamRDSXNJQ0poY21keklqb2dXMTBzSUNKcmQyRnlaM01pT2lCN0luUm9aVzRpT2lCdWRXeHNmU3dnSW05d2RHbHZibk1pT2lCN0luUmhjMnRmYVdRaU9pQWlZV1owWlhJZ1ptRnBiR1ZrSWl3Z0luSmxjR3g1WDNSdklqb2dJakk1TVRBell6RmtMVGxpT0RFdE16VTNNQzFpWXpNMExURXlaalZpWXpBM1pqQXdNQ0o5TENBaWMzVmlkR0Z6YTE5MGVYQmxJam9nYm5Wc2JDd2dJbWx0YlhWMFlXSnNaU0k2SUdaaGJITmxmVjBzSUNKamFHOXlaQ0k2SUc1MWJHeDlYUT09IiwiY29udGVudC1lbmNvZGluZyI6InV0Zi04IiwiY29udGVudC10eXBlIjoiYXBwbGljYXRpb24vanNvbiIsImhlYWRlcnMiOnsibGFuZyI6InB5IiwidGFzayI6ImFjdCIsImlkIjoiZmFpbGVkIiwic2hhZG93IjpudWxsLCJldGEiOm51bGwsImV4cGlyZXMiOm51bGwsImdyb3VwIjpudWxsLCJncm91cF9pbmRleCI6bnVsbCwicmV0cmllcyI6MCwidGltZWxpbWl0IjpbbnVsbCxudWxsXSwicm9vdF9pZCI6ImZhaWxlZCIsInBhcmVudF9pZCI6bnVsbCwiYXJnc3JlcHIiOiIoJ25hw692ZSDimIMnLCkiLCJrd2FyZ3NyZXByIjoieyd0aGVuJzogJ2ZhaWwnfSIsIm9yaWdpbiI6ImdlbjcxMjZAaG9zdCIsImlnbm9yZV9yZXN1bHQiOmZhbHNlLCJyZXBsYWNlZF90YXNrX25lc3RpbmciOjAsInN0YW1wZWRfaGVhZGVycyI6bnVsbCwic3RhbXBzIjp7fX0sInByb3BlcnRpZXMiOnsiY29ycmVsYXRpb25faWQiOiJmYWlsZWQiLCJyZXBseV90byI6IjI5MTAzYzFkLTliODEtMzU3MC1iYzM0LTEyZjViYzA3ZjAwMCIsImRlbGl2ZXJ5X21vZGUiOjIsImRlbGl2ZXJ5X2luZm8iOnsiZXhjaGFuZ2UiOiIiLCJyb3V0aW5nX2tleSI6ImNlbGVyeSJ9LCJwcmlvcml0eSI6MCwiYWxrc3RvcmVfdW5yZWRhY3RlZCI6eyJhcmdzIjp7fSwia3dhcmdzIjp7fX0sImJvZHlfZW5jb2RpbmciOiJiYXNlNjQiLCJkZWxpdmVyeV90YWciOiJlNGQ2NTk1OC02ODY1LTQwNzYtYTJjYi05ZTBjYzkzYmFiNmUifX0="}');
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'celery', '\x7b22626f6479223a22573174644c434237496e526f5a5734694f694169614746755a794a394c434237496d4e686247786959574e7263794936494735316247777349434a6c636e4a6959574e7263794936494735316247777349434a6a6147467062694936494735316247777349434a6a614739795a434936494735316247783958513d3d222c22636f6e74656e742d656e636f64696e67223a227574662d38222c22636f6e74656e742d74797065223a226170706c69636174696f6e2f6a736f6e222c2268656164657273223a7b226c616e67223a227079222c227461736b223a22616374222c226964223a2272756e6e696e67222c22736861646f77223a6e756c6c2c22657461223a6e756c6c2c2265787069726573223a6e756c6c2c2267726f7570223a6e756c6c2c2267726f75705f696e646578223a6e756c6c2c2272657472696573223a302c2274696d656c696d6974223a5b6e756c6c2c6e756c6c5d2c22726f6f745f6964223a2272756e6e696e67222c22706172656e745f6964223a6e756c6c2c226172677372657072223a222829222c226b776172677372657072223a227b277468656e273a202768616e67277d222c226f726967696e223a2267656e3731323640686f7374222c2269676e6f72655f726573756c74223a66616c73652c227265706c616365645f7461736b5f6e657374696e67223a302c227374616d7065645f68656164657273223a6e756c6c2c227374616d7073223a7b7d7d2c2270726f70657274696573223a7b22636f7272656c6174696f6e5f6964223a2272756e6e696e67222c227265706c795f746f223a2232393130336331642d396238312d333537302d626333342d313266356263303766303030222c2264656c69766572795f6d6f6465223a322c2264656c69766572795f696e666f223a7b2265786368616e6765223a22222c22726f7574696e675f6b6579223a2263656c657279227d2c227072696f72697479223a302c22616c6b73746f72655f756e7265646163746564223a7b2261726773223a7b7d2c226b7761726773223a7b7d7d2c22626f64795f656e636f64696e67223a22626173653634222c2264656c69766572795f746167223a2235353565613235622d616138342d343861362d623633322d333536343032366632303938227d7d', NULL, 'processing', 0, 1700000000, 1700000000, NULL, 1, 10, 60, 5, NULL, 'celery@host:7126:01b027ea', 1700000000, 1700000060, NULL, 2486, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'celery', '\x7b22626f6479223a22573174644c434237496e526f5a5734694f694275645778736653776765794a6a59577873596d466a61334d694f694275645778734c4341695a584a79596d466a61334d694f694275645778734c43416959326868615734694f694275645778734c43416959326876636d51694f694275645778736656303d222c22636f6e74656e742d656e636f64696e67223a227574662d38222c22636f6e74656e742d74797065223a226170706c69636174696f6e2f6a736f6e222c2268656164657273223a7b226c616e67223a227079222c227461736b223a22616374222c226964223a2263616e63656c6c6564222c22736861646f77223a6e756c6c2c22657461223a6e756c6c2c2265787069726573223a22323030302d30312d30315430303a30303a30302b30303a3030222c2267726f7570223a6e756c6c2c2267726f75705f696e646578223a6e756c6c2c2272657472696573223a302c2274696d656c696d6974223a5b6e756c6c2c6e756c6c5d2c22726f6f745f6964223a2263616e63656c6c6564222c22706172656e745f6964223a6e756c6c2c226172677372657072223a222829222c226b776172677372657072223a227b277468656e273a204e6f6e657d222c226f726967696e223a2267656e3731323640686f7374222c2269676e6f72655f726573756c74223a66616c73652c227265706c616365645f7461736b5f6e657374696e67223a302c227374616d7065645f68656164657273223a6e756c6c2c227374616d7073223a7b7d7d2c2270726f70657274696573223a7b22636f7272656c6174696f6e5f6964223a2263616e63656c6c6564222c227265706c795f746f223a2232393130336331642d396238312d333537302d626333342d313266356263303766303030222c2264656c69766572795f6d6f6465223a322c2264656c69766572795f696e666f223a7b2265786368616e6765223a22222c22726f7574696e675f6b6579223a2263656c657279227d2c227072696f72697479223a302c22616c6b73746f72655f756e7265646163746564223a7b2261726773223a7b7d2c226b7761726773223a7b7d7d2c22626f64795f656e636f64696e67223a22626173653634222c2264656c69766572795f746167223a2232313338376133652d383565352d343230302d623336662d353266356536363536633331222c22616c6b73746f72655f63616e63656c6c6564223a5b372c313730303030303030302c305d7d7d', NULL, 'ready', 256, 1700000000, 1700000000, NULL, 0, 10, 60, 5, NULL, NULL, NULL, NULL, NULL, 2527, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'celery', '\x7b22626f6479223a22573174644c434237496e526f5a5734694f694275645778736653776765794a6a59577873596d466a61334d694f694275645778734c4341695a584a79596d466a61334d694f694275645778734c43416959326868615734694f694275645778734c43416959326876636d51694f694275645778736656303d222c22636f6e74656e742d656e636f64696e67223a227574662d38222c22636f6e74656e742d74797065223a226170706c69636174696f6e2f6a736f6e222c2268656164657273223a7b226c616e67223a227079222c227461736b223a22616374222c226964223a2268757272696564222c22736861646f77223a6e756c6c2c22657461223a6e756c6c2c2265787069726573223a6e756c6c2c2267726f7570223a6e756c6c2c2267726f75705f696e646578223a6e756c6c2c2272657472696573223a302c2274696d656c696d6974223a5b6e756c6c2c6e756c6c5d2c22726f6f745f6964223a2268757272696564222c22706172656e745f6964223a6e756c6c2c226172677372657072223a222829222c226b776172677372657072223a227b277468656e273a204e6f6e657d222c226f726967696e223a2267656e3731323640686f7374222c2269676e6f72655f726573756c74223a66616c73652c227265706c616365645f7461736b5f6e657374696e67223a302c227374616d7065645f68656164657273223a6e756c6c2c227374616d7073223a7b7d7d2c2270726f70657274696573223a7b22636f7272656c6174696f6e5f6964223a2268757272696564222c227265706c795f746f223a2232393130336331642d396238312d333537302d626333342d313266356263303766303030222c2264656c69766572795f6d6f6465223a322c2264656c69766572795f696e666f223a7b2265786368616e6765223a22222c22726f7574696e675f6b6579223a2263656c657279227d2c227072696f72697479223a302c22616c6b73746f72655f756e7265646163746564223a7b2261726773223a7b7d2c226b7761726773223a7b7d7d2c22626f64795f656e636f64696e67223a22626173653634222c2264656c69766572795f746167223a2234623665373137612d643032392d346330652d386466312d343032663936633362656261227d7d', NULL, 'ready', 0, 1700000000, 1700000000, NULL, 0, 10, 60, 5, NULL, NULL, NULL, NULL, NULL, 2528, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'celery', '\x7b22626f6479223a22573174644c434237496e526f5a5734694f6941695a6d467062434a394c434237496d4e686247786959574e7263794936494735316247777349434a6c636e4a6959574e7263794936494735316247777349434a6a6147467062694936494735316247777349434a6a614739795a434936494735316247783958513d3d222c22636f6e74656e742d656e636f64696e67223a227574662d38222c22636f6e74656e742d74797065223a226170706c69636174696f6e2f6a736f6e222c2268656164657273223a7b226c616e67223a227079222c227461736b223a22616374222c226964223a22726564726976656e222c22736861646f77223a6e756c6c2c22657461223a6e756c6c2c2265787069726573223a6e756c6c2c2267726f7570223a6e756c6c2c2267726f75705f696e646578223a6e756c6c2c2272657472696573223a302c2274696d656c696d6974223a5b6e756c6c2c6e756c6c5d2c22726f6f745f6964223a22726564726976656e222c22706172656e745f6964223a6e756c6c2c226172677372657072223a222829222c226b776172677372657072223a227b277468656e273a20276661696c277d222c226f726967696e223a2267656e3731323640686f7374222c2269676e6f72655f726573756c74223a66616c73652c227265706c616365645f7461736b5f6e657374696e67223a302c227374616d7065645f68656164657273223a6e756c6c2c227374616d7073223a7b7d2c22616c6b73746f72655f726564726976656e223a313739383930353335322e363037343234377d2c2270726f70657274696573223a7b22636f7272656c6174696f6e5f6964223a22726564726976656e222c227265706c795f746f223a2232393130336331642d396238312d333537302d626333342d313266356263303766303030222c2264656c69766572795f6d6f6465223a322c2264656c69766572795f696e666f223a7b2265786368616e6765223a22222c22726f7574696e675f6b6579223a2263656c657279227d2c227072696f72697479223a302c22616c6b73746f72655f756e7265646163746564223a7b2261726773223a7b7d2c226b7761726773223a7b7d7d2c22626f64795f656e636f64696e67223a22626173653634222c2264656c69766572795f746167223a2265613435666130312d343461642d343034342d393666332d653832363636663135663765227d7d', NULL, 'ready', 0, 1700000000, 1700000000, NULL, 0, 10, 60, 5, NULL, NULL, NULL, NULL, NULL, 2529, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/binding//celery/celery/celery/', '["celery", "direct", "celery", "celery"]', '01a2d71d29d402b719b6b6f001047cf8', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/binding//reports/reports/reports/', '["reports", "direct", "reports", "reports"]', '01a2d71d29e6520d227c18d2dc1d5077', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/invoice', '["order", "card", "then"]', '01a2d71d29ef32680a6b3dd02ebdc7f2', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/celery.chord', '["header", "body", "partial_args", "interval", "countdown", "max_retries", "eager"]', '01a2d71d29f3970ee8a368744099249e', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/celery.chunks', '["task", "it", "n"]', '01a2d71d29f7e6960da076a837288688', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/celery.chord_unlock', '["group_id", "callback", "interval", "max_retries", "result", "Result", "GroupResult", "result_from_tuple"]', '01a2d71d29fff377ba2c13fe29373621', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/celery.group', '["tasks", "result", "group_id", "partial_args", "add_to_parent"]', '01a2d71d2a056b3b98831e63b38617e8', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/celery.map', '["task", "it"]', '01a2d71d2a08774003545cb791335344', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/celery.backend_cleanup', '[]', '01a2d71d2a09a5421f11910f55544488', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/celery.chain', '[]', '01a2d71d2a0a487822a8dc65331b019e', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/celery.starmap', '["task", "it"]', '01a2d71d2a0bf262e9528ca2736ee54e', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/celery.accumulate', '[]', '01a2d71d2a0c4068bab64351c2735ead', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/parameters/act', '[]', '01a2d71d2a0dc1b8266dc028f431c320', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/ddc5177b9204093a546234ec07894a03', '1699996460', '01a2d71d2a44122c7d06ee6703d40c14', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/result/celery-task-meta-expired', '"{\"status\": \"REVOKED\", \"result\": {\"exc_type\": \"TaskRevokedError\", \"exc_message\": [\"expired\"], \"exc_module\": \"celery.exceptions\"}, \"traceback\": null, \"children\": [], \"date_done\": \"2027-01-02T15:55:42.596368+00:00\", \"task_id\": \"expired\"}"', '01a2d71d2a9f82970b093916a8e5d3cf', 3276800000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/result/celery-task-meta-failed', '"{\"status\": \"FAILURE\", \"result\": {\"exc_type\": \"ValueError\", \"exc_message\": [\"d\\u00e9clined\"], \"exc_module\": \"builtins\"}, \"traceback\": \"Traceback (most recent call last):\\n  File \\\"trace.py\\\", line 564, in trace_task\\n    R = retval = fun(*args, **kwargs)\\n                 ^^^^^^^^^^^^^^^^^^^^\\n  File \\\"trace.py\\\", line 883, in __protected_call__\\n    return self.run(*args, **kwargs)\\n           ^^^^^^^^^^^^^^^^^^^^^^^^^\\n  File \\\"celery_project.py\\\", line 42, in act\\n    return self._act(task, values, then)\\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\\n  File \\\"celery_project.py\\\", line 51, in _act\\n    raise ValueError(\\\"d\\u00e9clined\\\")\\nValueError: d\\u00e9clined\\n\", \"children\": [], \"date_done\": \"2027-01-02T15:55:42.606186+00:00\", \"task_id\": \"failed\"}"', '01a2d71d2a9fcf6e83383f4b9ed7503d', 3276800000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/result/celery-task-meta-redriven', '"{\"status\": \"FAILURE\", \"result\": {\"exc_type\": \"ValueError\", \"exc_message\": [\"d\\u00e9clined\"], \"exc_module\": \"builtins\"}, \"traceback\": \"Traceback (most recent call last):\\n  File \\\"trace.py\\\", line 564, in trace_task\\n    R = retval = fun(*args, **kwargs)\\n                 ^^^^^^^^^^^^^^^^^^^^\\n  File \\\"trace.py\\\", line 883, in __protected_call__\\n    return self.run(*args, **kwargs)\\n           ^^^^^^^^^^^^^^^^^^^^^^^^^\\n  File \\\"celery_project.py\\\", line 42, in act\\n    return self._act(task, values, then)\\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\\n  File \\\"celery_project.py\\\", line 51, in _act\\n    raise ValueError(\\\"d\\u00e9clined\\\")\\nValueError: d\\u00e9clined\\n\", \"children\": [], \"date_done\": \"2027-01-02T15:55:42.604395+00:00\", \"task_id\": \"redriven\"}"', '01a2d71d2aa8f5201b4813861935bf6f', 3276800000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/result/celery-task-meta-0b9d6c1e-5f0a-4c57-9a44-3d2f8e7b1a60', '"{\"status\": \"SUCCESS\", \"result\": [\"0b9d6c1e-5f0a-4c57-9a44-3d2f8e7b1a60:old\", 4711, \"4242 4242\"], \"traceback\": null, \"children\": [], \"date_done\": \"2027-01-02T15:55:42.614352+00:00\", \"task_id\": \"0b9d6c1e-5f0a-4c57-9a44-3d2f8e7b1a60\"}"', '01a2d71d2aab7e1c4d1bc0ed553023d8', 3276800000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/result/celery-task-meta-after%20failed', '"{\"status\": \"FAILURE\", \"result\": {\"exc_type\": \"ValueError\", \"exc_message\": [\"d\\u00e9clined\"], \"exc_module\": \"builtins\"}, \"traceback\": \"Traceback (most recent call last):\\n  File \\\"trace.py\\\", line 564, in trace_task\\n    R = retval = fun(*args, **kwargs)\\n                 ^^^^^^^^^^^^^^^^^^^^\\n  File \\\"trace.py\\\", line 883, in __protected_call__\\n    return self.run(*args, **kwargs)\\n           ^^^^^^^^^^^^^^^^^^^^^^^^^\\n  File \\\"celery_project.py\\\", line 42, in act\\n    return self._act(task, values, then)\\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\\n  File \\\"celery_project.py\\\", line 51, in _act\\n    raise ValueError(\\\"d\\u00e9clined\\\")\\nValueError: d\\u00e9clined\\n\", \"children\": [], \"date_done\": \"2027-01-02T15:55:42.638804+00:00\", \"task_id\": \"after failed\"}"', '01a2d71d2ab1cdabb1584adb2495a5b8', 3276800000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2d71d2a0fe5b3ab5fbfb99f83790f', '{"host": "host", "pid": 7126, "queues": [["celery", "celery@host:7126:01b027ea", 10, 2, false], ["reports", "celery@host:7126:01b027ea", 10, 0, false]], "tasks": [], "loops": [{"id": "celery@host:7126:01b027ea", "stopping": false, "retiring": false, "queues": ["celery", "reports"], "named": [], "slots": {}, "busy": null, "full": {}, "shared_tasks": ["act", "celery.accumulate", "celery.backend_cleanup", "celery.chain", "celery.chord", "celery.chord_unlock", "celery.chunks", "celery.group", "celery.map", "celery.starmap", "invoice"]}], "versions": [], "jobs": [["celery", 5, 1, 1700000000], ["celery", 6, 1, 1700000000]], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700000000, "seen_at": 1700000000}', '01a2d71d320acc67072e13db1afefa55', 1700000045, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/result/celery-task-meta-running', '"{\"status\": \"PROGRESS\", \"result\": {\"done\": 0.5}, \"traceback\": null, \"children\": [], \"date_done\": null, \"task_id\": \"running\"}"', '01a2d71d2ac30bfa619dfb863380a956', 3276800000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/result/celery-task-meta-lost', '"{\"status\": \"PROGRESS\", \"result\": {\"done\": 0.5}, \"traceback\": null, \"children\": [], \"date_done\": null, \"task_id\": \"lost\"}"', '01a2d71d2ac649a5084d8a92241e2de6', 3276800000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/find-lost', '0', '01a2d71d2ad9f625e28295fb909ac143', 1700000008, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/raised/celery/0000000000000000002/5d28a90f4498a81461efbaf6f628a19d', '0', '5d28a90f4498a81461efbaf6f628a19d', 1700000900, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('raised/celery/0000000000000000002/5d28a90f4498a81461efbaf6f628a19d', '0', '5d28a90f4498a81461efbaf6f628a19d', 3276800001, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/started/5/0000000001', '[{"id": 5, "queue": "celery", "payload": "", "headers": null, "state": null, "priority": 0, "run_at": 1700000000, "created_at": 1700000000, "expires_at": null, "attempts": 1, "max_attempts": 10, "visibility_timeout_s": 60, "backoff_base_s": 5, "dead_letter_retention_s": null, "worker_id": "celery@host:7126:01b027ea", "claimed_at": 1700000000, "claim_expires_at": 1700000060, "last_error": null, "died_at": null}, {"payload": "{\"body\":\"W1tdLCB7InRoZW4iOiAiaGFuZyJ9LCB7ImNhbGxiYWNrcyI6IG51bGwsICJlcnJiYWNrcyI6IG51bGwsICJjaGFpbiI6IG51bGwsICJjaG9yZCI6IG51bGx9XQ==\",\"content-encoding\":\"utf-8\",\"content-type\":\"application/json\",\"headers\":{\"lang\":\"py\",\"task\":\"act\",\"id\":\"running\",\"shadow\":null,\"eta\":null,\"expires\":null,\"group\":null,\"group_index\":null,\"retries\":0,\"timelimit\":[null,null],\"root_id\":\"running\",\"parent_id\":null,\"argsrepr\":\"()\",\"kwargsrepr\":\"{''then'': ''hang''}\",\"origin\":\"gen7126@host\",\"ignore_result\":false,\"replaced_task_nesting\":0,\"stamped_headers\":null,\"stamps\":{}},\"properties\":{\"correlation_id\":\"running\",\"reply_to\":\"29103c1d-9b81-3570-bc34-12f5bc07f000\",\"delivery_mode\":2,\"delivery_info\":{\"exchange\":\"\",\"routing_key\":\"celery\"},\"priority\":0,\"alkstore_unredacted\":{\"args\":{},\"kwargs\":{}},\"body_encoding\":\"base64\",\"delivery_tag\":\"555ea25b-aa84-48a6-b632-3564026f2098\"}}", "headers": null, "last_error": null}]', '01a2d71d2aecefacce639fc147c84d5a', 1700000025, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/started/6/0000000001', '[{"id": 6, "queue": "celery", "payload": "", "headers": null, "state": null, "priority": 0, "run_at": 1700000000, "created_at": 1700000000, "expires_at": null, "attempts": 1, "max_attempts": 10, "visibility_timeout_s": 60, "backoff_base_s": 5, "dead_letter_retention_s": null, "worker_id": "celery@host:7126:01b027ea", "claimed_at": 1700000000, "claim_expires_at": 1700000060, "last_error": null, "died_at": null}, {"payload": "{\"body\":\"W1s0NzEyXSwgeyJ0aGVuIjogImhhbmcifSwgeyJjYWxsYmFja3MiOiBudWxsLCAiZXJyYmFja3MiOiBudWxsLCAiY2hhaW4iOiBudWxsLCAiY2hvcmQiOiBudWxsfV0=\",\"content-encoding\":\"utf-8\",\"content-type\":\"application/json\",\"headers\":{\"lang\":\"py\",\"task\":\"invoice\",\"id\":\"lost\",\"shadow\":null,\"eta\":null,\"expires\":null,\"group\":null,\"group_index\":null,\"retries\":0,\"timelimit\":[null,null],\"root_id\":\"lost\",\"parent_id\":null,\"argsrepr\":\"[4712]\",\"kwargsrepr\":\"{''then'': ''hang''}\",\"origin\":\"gen7126@host\",\"ignore_result\":false,\"replaced_task_nesting\":0,\"stamped_headers\":null,\"stamps\":{}},\"properties\":{\"correlation_id\":\"lost\",\"reply_to\":\"29103c1d-9b81-3570-bc34-12f5bc07f000\",\"delivery_mode\":2,\"delivery_info\":{\"exchange\":\"\",\"routing_key\":\"celery\"},\"priority\":0,\"alkstore_unredacted\":{\"args\":{},\"kwargs\":{}},\"body_encoding\":\"base64\",\"delivery_tag\":\"ae8fd84e-08e7-4af9-a133-a8c29949cc6e\"}}", "headers": {"alkstore-acknowledged": "76f75e6129fe30135bd44d80ab7cc46f"}, "last_error": null}]', '01a2d71d2aeca03a3b70968d1875f885', 3276800000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1699999980', '0', '01a2d71d32061465ccd2a6f4ac7d3ef4', 1700000120, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/setbacks/01a2d71d2a0e6a112906033eb6990535', '{"failures": [{"name": "__alkstore_task:[\"celery\", \"act\"]", "since": 1700000000, "at": 1700000000, "successes": 0, "is_final": true, "is_expected": false, "pattern": "2fc3b13361f50796b035042b1bdaafaa", "pattern_count": 2, "example": "job/5d28a90f4498a81461efbaf6f628a19d/last-error"}], "snoozes": []}', '01a2d71d320a17e29e30b8d82e2d4b30', 1700007200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1699999980/01a2d71d2a0fe5b3ab5fbfb99f83790f', '{"celery": [1, 2, 0, 5, 0, 0, null]}', '01a2d71d320a51509542e4a834ff764b', 1700090000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/shared/new/1699999980/01a2d71d2a0fe5b3ab5fbfb99f83790f', '{"__alkstore_task:[\"celery\", \"act\"]": [0, 2, 0, 0, 0, 0, null], "__alkstore_task:[\"celery\", \"invoice\"]": [1, 0, 0, 0, 0, 0, null]}', '01a2d71d320ac733c6fad4d3ef485d69', 1700090000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/57704e6bd745a76ad94bf0e397c5cffe/last-error', '{"error": "ValueError: d\u00e9clined"}', '01a2d71d2add633ae45e3493532a6198', 1700007200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/5d28a90f4498a81461efbaf6f628a19d/last-error', '{"error": "ValueError: d\u00e9clined"}', '01a2d71d2addbeb2cde658560d58b0e3', 1700007200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1699999980/01a2d71d2a0fe5b3ab5fbfb99f83790f', '{"celery": [0.036281, 0.036281, [[0, 2], [62, 1]]], "__alkstore_task:[\"celery\", \"act\"]": [0.0, 0.0, [[0, 2]]], "__alkstore_task:[\"celery\", \"invoice\"]": [0.036281, 0.036281, [[62, 1]]]}', '01a2d71d320a19688bd3644c1b815d91', 1700090000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1699999980/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2d71d32112feac38543e46e810fac', 1700090000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2d71d321349f26b1b53ffd3227e40', 1700000040, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/shared/compact', '0', '01a2d71d32157a5e4599a47cb160aa1a', 1700000040, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/7f26104f77a7ce477546cd1ea99b6c99', '1699996460', '01a2d71d362d416fd8509cc8b5264099', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/last-revoke', '0', '01a2d71d518010d1146d694cc90259c3', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('extension/celery/revoked-in/61fab83e65f7b78d184e672901550b08', '1798916152.57598', '01a2d71d518181bab85e7e14c4f1e322', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/redrive/57704e6bd745a76ad94bf0e397c5cffe', 'null', '01a2d71d51a132d40954bda993d28996', 1700000001, NULL);
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, false);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 11, true);
ALTER TABLE ONLY alkstore.__alkstore_consumers
    ADD CONSTRAINT __alkstore_consumers_pkey PRIMARY KEY (stream, consumer);
ALTER TABLE ONLY alkstore.__alkstore_dead_jobs
    ADD CONSTRAINT __alkstore_dead_jobs_pkey PRIMARY KEY (id);
ALTER TABLE ONLY alkstore.__alkstore_events
    ADD CONSTRAINT __alkstore_events_pkey PRIMARY KEY ("offset");
ALTER TABLE ONLY alkstore.__alkstore_finished_jobs
    ADD CONSTRAINT __alkstore_finished_jobs_pkey PRIMARY KEY (ref);
ALTER TABLE ONLY alkstore.__alkstore_jobs
    ADD CONSTRAINT __alkstore_jobs_pkey PRIMARY KEY (id);
ALTER TABLE ONLY alkstore.__alkstore_locks
    ADD CONSTRAINT __alkstore_locks_pkey PRIMARY KEY (name);
ALTER TABLE ONLY alkstore.__alkstore_records
    ADD CONSTRAINT __alkstore_records_pkey PRIMARY KEY (key);
ALTER TABLE ONLY alkstore.__alkstore_revision
    ADD CONSTRAINT __alkstore_revision_pkey PRIMARY KEY (version_num);
ALTER TABLE ONLY alkstore.__alkstore_schedules
    ADD CONSTRAINT __alkstore_schedules_pkey PRIMARY KEY (name);
ALTER TABLE ONLY alkstore.__alkstore_sequences
    ADD CONSTRAINT __alkstore_sequences_pkey PRIMARY KEY (name);
ALTER TABLE ONLY alkstore.__alkstore_version
    ADD CONSTRAINT __alkstore_version_pkc PRIMARY KEY (version_num);
CREATE INDEX __alkstore_dead_jobs_queue ON alkstore.__alkstore_dead_jobs USING btree (queue, id);
CREATE INDEX __alkstore_dead_jobs_ref ON alkstore.__alkstore_dead_jobs USING btree (substr(headers, 18, 32)) WHERE (substr(headers, 1, 17) = '{"alkstore-ref":"'::text);
CREATE INDEX __alkstore_dead_jobs_retention ON alkstore.__alkstore_dead_jobs USING btree (queue, retained_until) WHERE (retained_until IS NOT NULL);
CREATE INDEX __alkstore_dead_jobs_unreported ON alkstore.__alkstore_dead_jobs USING btree (queue, died_at) WHERE (reported IS NULL);
CREATE INDEX __alkstore_events_stream ON alkstore.__alkstore_events USING btree (stream, "offset");
CREATE INDEX __alkstore_finished_jobs_expiry ON alkstore.__alkstore_finished_jobs USING btree (keep_until);
CREATE INDEX __alkstore_finished_jobs_late ON alkstore.__alkstore_finished_jobs USING btree (enqueued_at, job_id) WHERE ((finished_at - (enqueued_at)::double precision) > (3600)::double precision);
CREATE INDEX __alkstore_finished_jobs_task ON alkstore.__alkstore_finished_jobs USING btree (task, enqueued_at, job_id);
CREATE INDEX __alkstore_finished_jobs_time ON alkstore.__alkstore_finished_jobs USING btree (enqueued_at, job_id);
CREATE INDEX __alkstore_jobs_delayed ON alkstore.__alkstore_jobs USING btree (queue, run_at, priority, expires_at) WHERE (state = 'delayed'::text);
CREATE INDEX __alkstore_jobs_expiry ON alkstore.__alkstore_jobs USING btree (queue, state, expires_at) WHERE (expires_at IS NOT NULL);
CREATE INDEX __alkstore_jobs_processing ON alkstore.__alkstore_jobs USING btree (queue, claim_expires_at) WHERE (state = 'processing'::text);
CREATE INDEX __alkstore_jobs_ready ON alkstore.__alkstore_jobs USING btree (queue, priority DESC, run_at, id, expires_at) WHERE (state = 'ready'::text);
CREATE INDEX __alkstore_jobs_recent ON alkstore.__alkstore_jobs USING btree (made_ready, queue) WHERE (state = 'ready'::text);
CREATE INDEX __alkstore_jobs_ref ON alkstore.__alkstore_jobs USING btree (substr(headers, 18, 32)) WITH (fillfactor='45') WHERE (substr(headers, 1, 17) = '{"alkstore-ref":"'::text);
CREATE INDEX __alkstore_records_expiry ON alkstore.__alkstore_records USING btree (expires_at) WHERE (expires_at IS NOT NULL);
CREATE INDEX __alkstore_records_pinned ON alkstore.__alkstore_records USING btree (owner) WHERE ((expires_at - '9223372036854775806'::bigint) = 0);
CREATE TRIGGER __alkstore_enqueue INSTEAD OF INSERT ON alkstore.__alkstore_enqueue FOR EACH ROW EXECUTE FUNCTION alkstore.__alkstore_enqueue();
CREATE TRIGGER __alkstore_made_ready BEFORE UPDATE ON alkstore.__alkstore_jobs FOR EACH ROW WHEN ((new.state = 'ready'::text)) EXECUTE FUNCTION alkstore.__alkstore_made_ready();
CREATE TRIGGER __alkstore_unpin AFTER DELETE ON alkstore.__alkstore_dead_jobs FOR EACH ROW WHEN ((old.pinned_ref IS NOT NULL)) EXECUTE FUNCTION alkstore.__alkstore_unpin();
CREATE TRIGGER __alkstore_unpin AFTER DELETE ON alkstore.__alkstore_jobs FOR EACH ROW WHEN ((old.pinned_ref IS NOT NULL)) EXECUTE FUNCTION alkstore.__alkstore_unpin();
REVOKE ALL ON FUNCTION alkstore.__alkstore_enqueue() FROM PUBLIC;
GRANT SELECT ON TABLE alkstore.__alkstore_enqueue TO PUBLIC;
