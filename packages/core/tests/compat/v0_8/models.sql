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
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (2, 'apply', '\x7b226368616e6765223a7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d2c226661696c73223a747275657d', '{"alkstore-ref":"01a2d71f66c758cefb09e685b50ce264","alkstore-unset":"{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}","alkstore-keep":"1576800000"}', 'dead', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:9066:2f4a4a98', 1700006400, 1700013600, 'déclined', 1700006400, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_events VALUES (1, 'changes', NULL, '\x7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d', '{"alkstore-unset":"{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}"}', 1700006400);
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71f66b70ffb972c4e4cbea1da9c', 1, 'apply', NULL, 'succeeded', '{"change":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}}', '{}', 0, 1, 'host:9066:2f4a4a98', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["apply",3,7200,5,null],"headers": {"alkstore-unset": "{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71f66df151be6ffb03848da3e8d', 3, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:9066:2f4a4a98', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null]}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71f68287d0276f885766e000000', 9, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:9066:2f4a4a98', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null],"headers": {"alkstore-parent": "01a2d71f677c6bacbde9ba48043357b1"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71f682c8849d3cc28ddeb000000', 16, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:9066:2f4a4a98', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null],"headers": {"alkstore-parent": "01a2d71f67bd7337ee033d23e7e06742"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71f69c8bc74162960ad9b000000', 19, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:9066:2f4a4a98', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null],"headers": {"alkstore-parent": "01a2d71f68ce7b448298a40b2c528e48"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71f69c1ca2cc3e4461153000000', 20, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:9066:2f4a4a98', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null],"headers": {"alkstore-parent": "01a2d71f68d795ee528eaabd21c6c8ba"}}');
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'task', '\x7b22736f75726365223a2273746570227d', '{"alkstore-ref":"01a2d71f66f554975bb4391b280b55f6"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3881, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'task', '\x7b22736f75726365223a22676174686572227d', '{"alkstore-ref":"01a2d71f67bd7337ee033d23e7e06742"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3892, 'children', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'task', '\x7b22736f75726365223a227369676e616c227d', '{"alkstore-ref":"01a2d71f67123dbc3c205fc36e47409e"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3922, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'task', '\x7b22736f75726365223a2263616c6c227d', '{"alkstore-ref":"01a2d71f677c6bacbde9ba48043357b1"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3937, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'task', '\x7b22736f75726365223a226d6170227d', '{"alkstore-ref":"01a2d71f680fffe8731bf935f636b41c"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3894, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (17, 'flow', '\x7b226c6162656c223a22222c22706c616e223a22736c656570227d', '{"alkstore-ref":"01a2d71f682c8849d3cc28ddeb000001","alkstore-parent":"01a2d71f67bd7337ee033d23e7e06742"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3899, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (18, 'workflow', '\x7b22736f75726365223a227369676e616c227d', '{"alkstore-ref":"01a2d71f693123777253c112708f0fd8"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3918, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'task', '\x7b22736f75726365223a227369676e616c227d', '{"alkstore-ref":"01a2d71f68acfe06009749048d01bb51"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3902, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'workflow', '\x7b22736f75726365223a227369676e616c227d', '{"alkstore-ref":"01a2d71f68c6883ef252913e1f248cb3"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3905, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'workflow', '\x7b22736f75726365223a2273746570227d', '{"alkstore-ref":"01a2d71f68ba4ed3c756c2054fd11522"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3903, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (15, 'workflow', '\x7b22736f75726365223a226d6170227d', '{"alkstore-ref":"01a2d71f68de6a8280764a30101b70e3"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3913, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'workflow', '\x7b22736f75726365223a22676174686572227d', '{"alkstore-ref":"01a2d71f68d795ee528eaabd21c6c8ba"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3912, 'children', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (13, 'workflow', '\x7b22736f75726365223a2263616c6c227d', '{"alkstore-ref":"01a2d71f68ce7b448298a40b2c528e48"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3946, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (21, 'flow', '\x7b226c6162656c223a22222c22706c616e223a22736c656570227d', '{"alkstore-ref":"01a2d71f69c1ca2cc3e4461153000001","alkstore-parent":"01a2d71f68d795ee528eaabd21c6c8ba"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3929, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (22, 'apply', '\x7b226368616e6765223a7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d7d', '{"alkstore-ref":"01a2d71f7e077d2f8a94c8a7fda7f567","alkstore-unset":"{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}","alkstore-keep":"1576800000"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3963, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (23, 'apply', '\x7b226368616e6765223a7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d7d', '{"alkstore-ref":"01a2d71f7e0b6cf18bfb2ffe16ac7e85","alkstore-unset":"{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}","alkstore-keep":"1576800000"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3964, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (24, 'batch', '\x7b226261746368223a7b226c6973746564223a5b7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d2c7b226973416374697665223a747275657d2c7b226973416374697665223a747275657d2c7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d5d2c226d6170706564223a7b22612f622e63223a7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d7d7d7d', '{"alkstore-ref":"01a2d71f7e0f6288a0283bd19f1b7dd3","alkstore-unset":"{\"batch\":{\"listed\":[[1,{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}],[1,{\"*\":[\"name\",\"is_active\",\"address\",\"note\"]}],[1,{\"*\":[\"name\",\"address\",\"note\"]}],[1,{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}]],\"mapped\":{\"a/b.c\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}}}","alkstore-keep":"1576800000"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3965, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (25, 'changes', '\x7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d', '{"alkstore-unset":"{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 300, 5, NULL, NULL, NULL, NULL, NULL, 3966, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (26, '__alkstore_outbox:hooks', '\x7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d', '{"alkstore-unset":"{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 3967, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2d71f66c1dd221683e46ec70c0ba5', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/apply', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["change", "fails"], "var_keyword": null, "keep": 1576800000}', '01a2d71f66c1435646735f01776ceebb', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/batch', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["batch"], "var_keyword": null, "keep": 1576800000}', '01a2d71f66c1648b976a16cddba3f9af', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71f66c1c26ba3e480ed9ddeb7c1', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2d71f66c111c9b5cd9b2fac076a83', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71f66c16ca3037e350ef5de7859', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71f66c10d4062731faeca3ce93e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/on_schedule', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["change"], "var_keyword": null, "keep": 1576800000}', '01a2d71f66c1e3afe56217e948cb719d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71f66c1892b580545f1b3763e6a', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71f66c1ee93a68a3ff6175d93c3', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/produce', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null, "keep": 1576800000}', '01a2d71f66c15f4fb858126923aa9f68', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/task', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["source"], "var_keyword": null}', '01a2d71f66c1878e1b4f2a2388af8466', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2d71f66c1cfdcf4e4a55269172e19', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/workflow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": 2592000}, "parameters": ["source"], "var_keyword": null}', '01a2d71f66c12993d609f11b08933bd0', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2d71f66bcd601333aebb6403f6585', '{"host": "host", "pid": 9066, "queues": [["alert", "host:9066:2f4a4a98", 50, 0, false], ["apply", "host:9066:2f4a4a98", 50, 0, false], ["batch", "host:9066:2f4a4a98", 50, 0, false], ["blocking flow", "host:9066:2f4a4a98", 50, 0, false], ["flow", "host:9066:2f4a4a98", 50, 0, false], ["fragile", "host:9066:2f4a4a98", 50, 0, false], ["letter@mail", "host:9066:2f4a4a98", 1, 0, false], ["on_schedule", "host:9066:2f4a4a98", 50, 0, false], ["parcel@mail", "host:9066:2f4a4a98", 1, 0, false], ["plain", "host:9066:2f4a4a98", 50, 0, false], ["produce", "host:9066:2f4a4a98", 50, 0, false], ["task", "host:9066:2f4a4a98", 50, 0, false], ["tick", "host:9066:2f4a4a98", 50, 0, false], ["workflow", "host:9066:2f4a4a98", 50, 0, false]], "tasks": [], "loops": [{"id": "host:9066:2f4a4a98", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "apply": null, "batch": null, "produce": null, "on_schedule": null, "task": null, "workflow": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["4db2c08c9c804175", "5331659425c0e98b", "67204c62518c698c", "8b1203a26cea61bd", "b2a3a3aa4f62a80d", "b6d9f70681a67a78", "cee7fc70ad77a8e2", "d0e8d261d5d5bc79", "deeb49fbbfa680ed", "e2bd2b64f8408c95", "process-01a2d71f66b4d772cb65f063f20f7564"], "jobs": [], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006400, "seen_at": 1700006400}', '01a2d71f66e7fabb1a9a6e0b3e92860f', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2d71f670ded560a8f36f1ac2fe77a', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670ffcea1c76dd699e2ec193', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/apply', '{"task": "apply", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670fbb4f6fdd39c8f3e697c9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/batch', '{"task": "batch", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670f9c70af20e7c13b43595c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670f49efb0dbed8f64e10b11', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670f06c964ac21d56e8a4cc1', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670f9db269a326ae519c77b5', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670f0a4c599b3e1130a5c592', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/on_schedule', '{"task": "on_schedule", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670facd4ab25004019e2fc7f', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670f229dad4a8e6c4a3a0d11', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670faa8eae77b93dd0cd76a9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/produce', '{"task": "produce", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670f553f76b39c9cbfdf780e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/task', '{"task": "task", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670f6d34b80382fcca2f31bb', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670fc06df469b3b94635ca40', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/workflow', '{"task": "workflow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71f670f812163210adb29eee441', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/4816496cf04a9e586f1dbf1e60e9a416', '0', '01a2d71f67167a4e5c4df0e0aefd7adf', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/4816496cf04a9e586f1dbf1e60e9a416', '0', '01a2d71f67144da04c13fe0f30b51626', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f66f554975bb4391b280b55f6/3e64cc41cf8e07b43936d7bc4eaf8bdb.value', '{"v": 2, "name": "step", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f67a723c7fb71ae06704ae913', 3276806400, '01a2d71f66f554975bb4391b280b55f6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f677c6bacbde9ba48043357b1/7edb360f06acaef2cc80dba16cf563f1.children', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "base": "01a2d71f68287d0276f885766e", "count": 1, "tasks": [["produce", 1]]}', '01a2d71f682800dd01a7042c7fc28e2c', 3276806400, '01a2d71f677c6bacbde9ba48043357b1');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/0ebb429fa86d481c2630fac53db1c91c', '1700002860', '01a2d71f6836d15fdedce51c32b27635', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/1198780b3af7203cac87d6f443ab13bc', '1700002860', '01a2d71f68362fbda4a6e88c78d4dd92', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2d71f6836b73eb48ed1bbfe4a5295', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/4bb24efc9641afc5ded1ca77eabb6e2f', '1700002860', '01a2d71f683610190059d1b0bc69c7d2', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2d71f683692ac6ee4d920bb827e7b', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/77f7793d27b72628cb0ac9aa45730a42', '1700002860', '01a2d71f6836719fa0fa423147ec9f5a', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/97a5e41b45ddd2b2381046e77ccfa5c4', '1700002860', '01a2d71f68362410f5e4d555479964d3', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2d71f6836a96fa2b6cf52fd1c0033', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2d71f68369549bf2dbcbfabdac827', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2d71f683625423b49193bcd2650f3', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/da7f739f627198465eeab537a6f7a435', '1700002860', '01a2d71f6836f528b2441ac76191bc39', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2d71f6836ee9984d2c97ad4a45e1b', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2d71f6836ce1632da3d0616087d28', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2d71f683689fd5b0d5f298b326a42', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f67bd7337ee033d23e7e06742/ff7772053abf7d817d6eec229a09e14f.children', '{"v": 2, "name": "both", "kind": "gather", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "base": "01a2d71f682c8849d3cc28ddeb", "count": 2, "tasks": [["produce", 1], ["flow", 1]]}', '01a2d71f682c9a33d8062aba41fea4e4', 3276806400, '01a2d71f67bd7337ee033d23e7e06742');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2d71f66c758cefb09e685b50ce264/2', 'null', '01a2d71f676c0ad107b45b27d9682f11', 1700010000, '01a2d71f66c758cefb09e685b50ce264');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71f66b70ffb972c4e4cbea1da9c/outcome', '{"task":"apply","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9066:2f4a4a98"],"result":[{"name":null,"address":{"street":"Ring"}}]}', '01a2d71f66b70ffb972c4e4cbea1da9c', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71f66c758cefb09e685b50ce264/error/1', '{"attempt": 1, "at": 1798905489.2603438, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_models.py\", line 69, in _apply\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2d71f676c2d090e4dc3296075a17e', 3276806400, '01a2d71f66c758cefb09e685b50ce264');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71f66df151be6ffb03848da3e8d/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9066:2f4a4a98"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f66df151be6ffb03848da3e8d', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f66c758cefb09e685b50ce264/attempt-2-1', '{"attempt": 1, "state": "dead", "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "error": "Fail: d\u00e9clined"}', '01a2d71f676c64e3caf7f8d197ca40a6', 3276806400, '01a2d71f66c758cefb09e685b50ce264');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f67123dbc3c205fc36e47409e/12ea12eace7d655f471ce55e34f89b1b.signal', '{"name": "change", "kind": "wait_for", "at": 1700006400, "wall": 1798905489.522337, "dead": false, "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f682f7055f51843083bda5965', 1700006460, '01a2d71f67123dbc3c205fc36e47409e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f680fffe8731bf935f636b41c/60be9861750facbfad8758254a2f76c0.items', '{"v": 2, "name": "map", "kind": "map", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "version": "cee7fc70ad77a8e2", "count": 1, "types": ["list", "sample_models:Change"], "value": [{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}], "unset": [[1, {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}]]}', '01a2d71f68c146e1eaa1b457a1a35ca0', 3276806400, '01a2d71f680fffe8731bf935f636b41c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f680fffe8731bf935f636b41c/52de6288a9edd0d8024f9e4e1c505221.turn', '{"v": 2, "name": "map/0/sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "branch": "map/0"}', '01a2d71f68cc0e53f4b5ceaaf57d8c55', 3276806400, '01a2d71f680fffe8731bf935f636b41c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f680fffe8731bf935f636b41c/turn-1', '["01a2d71f68cc0e53f4b5ceaaf57d8c55", "step/01a2d71f680fffe8731bf935f636b41c/52de6288a9edd0d8024f9e4e1c505221.", "map/0", "map/0/sleep", [1700006400, 1700006400, 0]]', '01a2d71f68cc9c4881c89bc7636b348e', 3276806400, '01a2d71f680fffe8731bf935f636b41c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f680fffe8731bf935f636b41c/52de6288a9edd0d8024f9e4e1c505221.until', '{"v": 2, "name": "map/0/sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "branch": "map/0", "until": 1700006400, "since": 1700006400}', '01a2d71f68caee29b78d689fc949ad63', 3276806400, '01a2d71f680fffe8731bf935f636b41c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f680fffe8731bf935f636b41c/60be9861750facbfad8758254a2f76c0.value', '{"v": 2, "name": "map", "kind": "map", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "value": null, "raised": []}', '01a2d71f68d8731e63887d2ba849505a', 3276806400, '01a2d71f680fffe8731bf935f636b41c');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/active/job/01a2d71f67bd7337ee033d23e7e06742/01a2d71f682c8849d3cc28ddeb', '2', '01a2d71f682c8849d3cc28ddeb', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('schedule/6368616e6765', '{"last": 1700006400, "ran": null, "task": "on_schedule", "when": 7200, "timezone": "UTC", "catch_up": 1, "options": {"headers": {"alkstore-unset": "{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}"}}, "payload": "{\"change\":{\"name\":null,\"isActive\":true,\"address\":{\"city\":\"K\u00f6ln\",\"street\":\"Ring\"}}}", "next": 1700013600}', '01a2d71f69b8361c3e4050aeeae3a182', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('due/00000000001700013600/01a2d71f69b8361c3e4050aeeae3a182', '"schedule/6368616e6765"', '01a2d71f69b821345acb8a2bf67ff73f', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/schedules/clock/00000000001700006400/01a2d71f69f31277bd30153cba95cf54', '1700006400', '01a2d71f69f3cf2710f653fee0b9c163', 1731628800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68d795ee528eaabd21c6c8ba/ff7772053abf7d817d6eec229a09e14f.children', '{"v": 2, "name": "both", "kind": "gather", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "call": "a096c6ddf82ef8ff", "base": "01a2d71f69c1ca2cc3e4461153", "count": 2, "tasks": [["produce", 1], ["flow", 1]]}', '01a2d71f69c1e21b58a57e3b27ebe8f1', 3276806400, '01a2d71f68d795ee528eaabd21c6c8ba');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68c6883ef252913e1f248cb3/12ea12eace7d655f471ce55e34f89b1b.signal', '{"name": "change", "kind": "wait_for", "at": 1700006400, "wall": 1798905489.6678038, "dead": false, "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f68e1416794fbfe1bfb25e561', 1700006460, '01a2d71f68c6883ef252913e1f248cb3');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2d71f66f554975bb4391b280b55f6', 'null', '01a2d71f67db571f019f2f718eb07b24', 1700006460, '01a2d71f66f554975bb4391b280b55f6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f66f554975bb4391b280b55f6/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700006460, "since": 1700006400}', '01a2d71f67db9f705305fe78401e9711', 3276806400, '01a2d71f66f554975bb4391b280b55f6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f66f554975bb4391b280b55f6/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f67dc37ccc7ef8be584e0b14c', 3276806400, '01a2d71f66f554975bb4391b280b55f6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f66f554975bb4391b280b55f6/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f67dcf15f17832b94cbd8639b', 3276806400, '01a2d71f66f554975bb4391b280b55f6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f67123dbc3c205fc36e47409e/attempt-5-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f67d8ffee2832268a395e3edc', 3276806400, '01a2d71f67123dbc3c205fc36e47409e');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2d71f67bd7337ee033d23e7e06742', 'null', '01a2d71f690308f19a6aace3338d74ba', 1700006460, '01a2d71f67bd7337ee033d23e7e06742');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2d71f680fffe8731bf935f636b41c', 'null', '01a2d71f68db826582932b371a73e738', 1700006460, '01a2d71f680fffe8731bf935f636b41c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f677c6bacbde9ba48043357b1/attempt-6-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f68cd033bd0464f31b4ff3244', 3276806400, '01a2d71f677c6bacbde9ba48043357b1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f67bd7337ee033d23e7e06742/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f690340d358f368109afd3d29', 3276806400, '01a2d71f67bd7337ee033d23e7e06742');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f67bd7337ee033d23e7e06742/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["gather", "both"]], "signals": [], "children": {"01a2d71f682c8849d3cc28ddeb": 2}, "version": "cee7fc70ad77a8e2"}', '01a2d71f6903dd7f9ce18b7e37da1427', 3276806400, '01a2d71f67bd7337ee033d23e7e06742');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f680fffe8731bf935f636b41c/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700006460, "since": 1700006400}', '01a2d71f68dab385c9c544795dd629f5', 3276806400, '01a2d71f680fffe8731bf935f636b41c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f680fffe8731bf935f636b41c/attempt-8-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f68db76f5beb7a903fb1cdca0', 3276806400, '01a2d71f680fffe8731bf935f636b41c');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2d71f67123dbc3c205fc36e47409e', 'null', '01a2d71f6a26dc02409651b817cc1468', 1700006460, '01a2d71f67123dbc3c205fc36e47409e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f67123dbc3c205fc36e47409e/12ea12eace7d655f471ce55e34f89b1b.waited', '{"v": 2, "name": "change", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "had_value": true, "fits": true}', '01a2d71f6a21f424b0f9ef9fff3252e2', 3276806400, '01a2d71f67123dbc3c205fc36e47409e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f67123dbc3c205fc36e47409e/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f6a26fd22b98b78a779300fad', 3276806400, '01a2d71f67123dbc3c205fc36e47409e');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2d71f677c6bacbde9ba48043357b1', 'null', '01a2d71f6ada4c771aae9bf30cce4bde', 1700006460, '01a2d71f677c6bacbde9ba48043357b1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f677c6bacbde9ba48043357b1/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f6ada8b10e9f11b9d9e0debd2', 3276806400, '01a2d71f677c6bacbde9ba48043357b1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f680fffe8731bf935f636b41c/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f68db17f3f28ff50d2267599e', 3276806400, '01a2d71f680fffe8731bf935f636b41c');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2d71f68acfe06009749048d01bb51', 'null', '01a2d71f69b958e1a0c9a9401f679b33', 1700006460, '01a2d71f68acfe06009749048d01bb51');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2d71f68c6883ef252913e1f248cb3', 'null', '01a2d71f69b7ba60046cdf766018c51a', 1700006460, '01a2d71f68c6883ef252913e1f248cb3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68acfe06009749048d01bb51/12ea12eace7d655f471ce55e34f89b1b.waited', '{"v": 2, "name": "change", "kind": "wait_for", "n": 1, "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98"}', '01a2d71f69b9a0fee4ed62035c9a509e', 3276806400, '01a2d71f68acfe06009749048d01bb51');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68acfe06009749048d01bb51/attempt-10-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f69b9233c7972288a2205b81a', 3276806400, '01a2d71f68acfe06009749048d01bb51');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68acfe06009749048d01bb51/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "change"]], "signals": ["change"], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f69b9a3d9ce01fadb285f5c69', 3276806400, '01a2d71f68acfe06009749048d01bb51');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68c6883ef252913e1f248cb3/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700006460, "since": 1700006400}', '01a2d71f69b77684bfbd725af466763f', 3276806400, '01a2d71f68c6883ef252913e1f248cb3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68c6883ef252913e1f248cb3/12ea12eace7d655f471ce55e34f89b1b.waited', '{"v": 2, "name": "change", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "had_value": true, "fits": true}', '01a2d71f69b777c1fb9b217f5acd8f84', 3276806400, '01a2d71f68c6883ef252913e1f248cb3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68c6883ef252913e1f248cb3/attempt-12-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f69b7714503b3f32a07baa8fb', 3276806400, '01a2d71f68c6883ef252913e1f248cb3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68c6883ef252913e1f248cb3/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f69b7b398d87d09123c28cf93', 3276806400, '01a2d71f68c6883ef252913e1f248cb3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68ba4ed3c756c2054fd11522/3e64cc41cf8e07b43936d7bc4eaf8bdb.value', '{"v": 2, "name": "step", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "call": "82b5edbf8d5d1f27", "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f69ba927be28fe99b5df6ced0', 3276806400, '01a2d71f68ba4ed3c756c2054fd11522');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68ce7b448298a40b2c528e48/7edb360f06acaef2cc80dba16cf563f1.children', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "call": "7505b89a798f9eca", "base": "01a2d71f69c8bc74162960ad9b", "count": 1, "tasks": [["produce", 1]]}', '01a2d71f69c8d697845879d262f2f8e8', 3276806400, '01a2d71f68ce7b448298a40b2c528e48');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68de6a8280764a30101b70e3/60be9861750facbfad8758254a2f76c0.items', '{"v": 2, "name": "map", "kind": "map", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "outline": "d8925cc3f187e36f 615f6d6892 d618f3cbc8 2e509dc937 b5a5fdc937", "version": "cee7fc70ad77a8e2", "count": 1, "types": ["list", "sample_models:Change"], "value": [{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}], "unset": [[1, {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}]]}', '01a2d71f69c85e284fdc3b74614e7b5f', 3276806400, '01a2d71f68de6a8280764a30101b70e3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68de6a8280764a30101b70e3/60be9861750facbfad8758254a2f76c0.value', '{"v": 2, "name": "map", "kind": "map", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "outline": "d8925cc3f187e36f 615f6d6892 d618f3cbc8 2e509dc937 b5a5fdc937", "value": null, "raised": []}', '01a2d71f6a43207b4fcc1fe1659cf1f2', 3276806400, '01a2d71f68de6a8280764a30101b70e3');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2d71f68d795ee528eaabd21c6c8ba', 'null', '01a2d71f6a683b39fca1b495b715e78b', 1700006460, '01a2d71f68d795ee528eaabd21c6c8ba');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68d795ee528eaabd21c6c8ba/attempt-14-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f6a68ada4caca5a823434c1e5', 3276806400, '01a2d71f68d795ee528eaabd21c6c8ba');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68d795ee528eaabd21c6c8ba/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["gather", "both"]], "signals": [], "children": {"01a2d71f69c1ca2cc3e4461153": 2}, "version": "cee7fc70ad77a8e2"}', '01a2d71f6a680f1eb9cddf7d790db048', 3276806400, '01a2d71f68d795ee528eaabd21c6c8ba');
INSERT INTO alkstore.__alkstore_records VALUES ('code/3b21278178ed3463f3bde3a35f088caf/d0e8d261d5d5bc79/01a2d71f69c1ca2cc3e4461153000001', 'null', '01a2d71f6ac80072e0e7ba46878022a1', 1700006460, '01a2d71f69c1ca2cc3e4461153000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f677c6bacbde9ba48043357b1/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700006460, "since": 1700006400}', '01a2d71f6ad9d961b8c7b558eae68284', 3276806400, '01a2d71f677c6bacbde9ba48043357b1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f69c1ca2cc3e4461153000001/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700013600, "since": 1700006400}', '01a2d71f6ac7475895bac93015070367', 3276806400, '01a2d71f69c1ca2cc3e4461153000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f69c1ca2cc3e4461153000001/attempt-21-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f6ac896e068d48a16bc726bf6', 3276806400, '01a2d71f69c1ca2cc3e4461153000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f69c1ca2cc3e4461153000001/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "d0e8d261d5d5bc79"}', '01a2d71f6ac815cea8f1da026816cefb', 3276806400, '01a2d71f69c1ca2cc3e4461153000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68de6a8280764a30101b70e3/52de6288a9edd0d8024f9e4e1c505221.turn', '{"v": 2, "name": "map/0/sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "branch": "map/0"}', '01a2d71f6a0ee711a418d8ac7c93ea4a', 3276806400, '01a2d71f68de6a8280764a30101b70e3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68de6a8280764a30101b70e3/turn-1', '["01a2d71f6a0ee711a418d8ac7c93ea4a", "step/01a2d71f68de6a8280764a30101b70e3/52de6288a9edd0d8024f9e4e1c505221.", "map/0", "map/0/sleep", [1700006400, 1700006400, 0]]', '01a2d71f6a0f0e9ef7dabad901ff8f06', 3276806400, '01a2d71f68de6a8280764a30101b70e3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68de6a8280764a30101b70e3/52de6288a9edd0d8024f9e4e1c505221.until', '{"v": 2, "name": "map/0/sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "branch": "map/0", "until": 1700006400, "since": 1700006400}', '01a2d71f6a075ddc048b780efb9994c0', 3276806400, '01a2d71f68de6a8280764a30101b70e3');
INSERT INTO alkstore.__alkstore_records VALUES ('code/3b21278178ed3463f3bde3a35f088caf/d0e8d261d5d5bc79/01a2d71f682c8849d3cc28ddeb000001', 'null', '01a2d71f69d9f7f72c70aa3b271a8229', 1700006460, '01a2d71f682c8849d3cc28ddeb000001');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2d71f68ba4ed3c756c2054fd11522', 'null', '01a2d71f69e7d62a4a9c17ac93181cdd', 1700006460, '01a2d71f68ba4ed3c756c2054fd11522');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2d71f68de6a8280764a30101b70e3', 'null', '01a2d71f6a502a1e0f9b9fcb2fb82e15', 1700006460, '01a2d71f68de6a8280764a30101b70e3');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2d71f693123777253c112708f0fd8', 'null', '01a2d71f69dc056bfb9122bdc8e84922', 1700006460, '01a2d71f693123777253c112708f0fd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f67123dbc3c205fc36e47409e/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700006460, "since": 1700006400}', '01a2d71f6a22b74ba46a4b025e1c18fb', 3276806400, '01a2d71f67123dbc3c205fc36e47409e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f682c8849d3cc28ddeb000001/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700013600, "since": 1700006400}', '01a2d71f69d8cef29a7405c1b45b2550', 3276806400, '01a2d71f682c8849d3cc28ddeb000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f682c8849d3cc28ddeb000001/attempt-17-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f69d954f5f79de9e9bc4a1375', 3276806400, '01a2d71f682c8849d3cc28ddeb000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f682c8849d3cc28ddeb000001/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "d0e8d261d5d5bc79"}', '01a2d71f69d911b277b2919432546af2', 3276806400, '01a2d71f682c8849d3cc28ddeb000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68ba4ed3c756c2054fd11522/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700006460, "since": 1700006400}', '01a2d71f69e730d37eb15ae4e7bb9e61', 3276806400, '01a2d71f68ba4ed3c756c2054fd11522');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68ba4ed3c756c2054fd11522/attempt-11-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f69e7641836ac90e2143f3b24', 3276806400, '01a2d71f68ba4ed3c756c2054fd11522');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68ba4ed3c756c2054fd11522/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f69e710182d2289ff9b373f3f', 3276806400, '01a2d71f68ba4ed3c756c2054fd11522');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68ce7b448298a40b2c528e48/attempt-13-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f6a3410d0a727630ff42b830e', 3276806400, '01a2d71f68ce7b448298a40b2c528e48');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68de6a8280764a30101b70e3/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700006460, "since": 1700006400}', '01a2d71f6a4feb16ff74a29118dde145', 3276806400, '01a2d71f68de6a8280764a30101b70e3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68de6a8280764a30101b70e3/attempt-15-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f6a5051054ef76e91f2225e9a', 3276806400, '01a2d71f68de6a8280764a30101b70e3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68de6a8280764a30101b70e3/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f6a5016be3cb82c2e6c0a9212', 3276806400, '01a2d71f68de6a8280764a30101b70e3');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2d71f68ce7b448298a40b2c528e48', 'null', '01a2d71f6af5cdcde00d0aa908e3ab76', 1700006460, '01a2d71f68ce7b448298a40b2c528e48');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68ce7b448298a40b2c528e48/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f6af544b4cdfa6e569f1dd1c4', 3276806400, '01a2d71f68ce7b448298a40b2c528e48');
INSERT INTO alkstore.__alkstore_records VALUES ('child/01a2d71f682c8849d3cc28ddeb000000', '{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}', '1700006400.000@1798905489.837157', 1700006460, '01a2d71f67bd7337ee033d23e7e06742');
INSERT INTO alkstore.__alkstore_records VALUES ('child/01a2d71f682c8849d3cc28ddeb000000.unset', '{"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}', '1700006400.000@1798905489.837157', 1700006460, '01a2d71f67bd7337ee033d23e7e06742');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71f68287d0276f885766e000000/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9066:2f4a4a98"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f68287d0276f885766e000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71f682c8849d3cc28ddeb000000/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9066:2f4a4a98"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f682c8849d3cc28ddeb000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68ce7b448298a40b2c528e48/7edb360f06acaef2cc80dba16cf563f1.value', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "call": "7505b89a798f9eca", "base": "01a2d71f69c8bc74162960ad9b", "at": [1700006400.0, 1798905490.065857], "tasks": [["produce", 1]], "failed": {}, "value": [{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}], "unset": {"0": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}}', '01a2d71f6af114ac7606f347d1696936', 3276806400, '01a2d71f68ce7b448298a40b2c528e48');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68ce7b448298a40b2c528e48/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "until": 1700006460, "since": 1700006400}', '01a2d71f6af58d43f35c3befa9423c9b', 3276806400, '01a2d71f68ce7b448298a40b2c528e48');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2d71f6ebb9936fe674cf2ade710e9', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2d71f6ec70d2139d05629e316aa67', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/active/job/01a2d71f68d795ee528eaabd21c6c8ba/01a2d71f69c1ca2cc3e4461153', '2', '01a2d71f69c1ca2cc3e4461153', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('child/01a2d71f69c1ca2cc3e4461153000000', '{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}', '1700006400.000@1798905490.071324', 1700006460, '01a2d71f68d795ee528eaabd21c6c8ba');
INSERT INTO alkstore.__alkstore_records VALUES ('child/01a2d71f69c1ca2cc3e4461153000000.unset', '{"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}', '1700006400.000@1798905490.071324', 1700006460, '01a2d71f68d795ee528eaabd21c6c8ba');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71f69c1ca2cc3e4461153000000/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9066:2f4a4a98"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f69c1ca2cc3e4461153000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71f69c8bc74162960ad9b000000/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9066:2f4a4a98"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f69c8bc74162960ad9b000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f693123777253c112708f0fd8/12ea12eace7d655f471ce55e34f89b1b.waited', '{"v": 2, "name": "change", "kind": "wait_for", "n": 1, "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98"}', '01a2d71f69dbda732c533a3b0da0239a', 3276806400, '01a2d71f693123777253c112708f0fd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f693123777253c112708f0fd8/attempt-18-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9066:2f4a4a98", "error": null}', '01a2d71f69dcb8bf33afccdd1dbce982', 3276806400, '01a2d71f693123777253c112708f0fd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f693123777253c112708f0fd8/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "change"]], "signals": ["change"], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2d71f69dce52231eca7004c8a5265', 3276806400, '01a2d71f693123777253c112708f0fd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f677c6bacbde9ba48043357b1/7edb360f06acaef2cc80dba16cf563f1.value', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9066:2f4a4a98", "base": "01a2d71f68287d0276f885766e", "at": [1700006400.0, 1798905489.836472], "tasks": [["produce", 1]], "failed": {}, "value": [{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}], "unset": {"0": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}}', '01a2d71f6ad05160fc66f0057dc842a0', 3276806400, '01a2d71f677c6bacbde9ba48043357b1');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/setbacks/01a2d71f66b33dab382fca543e315d5a', '{"failures": [{"name": "apply", "since": 1700006400, "at": 1700006400, "successes": 0, "is_final": true, "is_expected": false, "pattern": "2f4246c94a30f39a227a4a8170f254c4", "pattern_count": 1, "example": "job/01a2d71f66c758cefb09e685b50ce264/error/1"}], "snoozes": []}', '01a2d71f6ec8edbe56c1d7f847ffa882', 1700013600, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2d71f66bcd601333aebb6403f6585', '{"apply": [1, 1, 1, 2, 0, 0, null], "produce": [5, 0, 0, 5, 0, 0, null], "task": [0, 0, 0, 8, 0, 0, null], "workflow": [0, 0, 0, 7, 0, 0, null], "flow": [0, 0, 0, 2, 0, 0, null]}', '01a2d71f6ec86366200d23c391af7b7f', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006400/01a2d71f66bcd601333aebb6403f6585', '{"apply": [0.0, 0.0, [[0, 2]]], "produce": [0.0, 0.0, [[0, 5]]]}', '01a2d71f6ec8f47a2c6f6fad114cd20e', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2d71f77c46c40ec620ac63df0ea79', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/job/01a2d71f68acfe06009749048d01bb51/01a2d71f7df745739544c3f06e9625f0@4853606400', 'null', '01a2d71f7df745739544c3f06e9625f0', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f68acfe06009749048d01bb51/12ea12eace7d655f471ce55e34f89b1b.signal', '{"name": "change", "kind": "wait_for", "at": 1700006400, "wall": 1798905495.031185, "dead": false, "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f7de76bd262441820b386073d', 1700006460, '01a2d71f68acfe06009749048d01bb51');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/job/01a2d71f693123777253c112708f0fd8/01a2d71f7e01d3a6a01a4c1576c38dd7@4853606400', 'null', '01a2d71f7e01d3a6a01a4c1576c38dd7', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71f693123777253c112708f0fd8/12ea12eace7d655f471ce55e34f89b1b.signal', '{"name": "change", "kind": "wait_for", "at": 1700006400, "wall": 1798905495.0412097, "dead": false, "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2d71f7dfcbfb61ff7da75620998da', 1700006460, '01a2d71f693123777253c112708f0fd8');
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_schedules VALUES ('changes', '@every 1h', 'scheduled changes', '\x7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d', 0, NULL, NULL, '{"alkstore-unset":"{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}"}', 1700010000);
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, true);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 26, true);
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
