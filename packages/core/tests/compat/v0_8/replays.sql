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
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'checked', '\x7b226c6162656c223a226f7468657220617267756d656e7473222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2262222c2268222c2264222c2267222c2261222c2263222c2266222c2265225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2d7205fe271961e8ef7e09d1ab169","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4072, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'checked', '\x7b226c6162656c223a226f74686572206669656c64222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2262222c2268222c2264222c2267222c2261222c2263222c2266222c2265225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2d7205fef47769685b320209fc989","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4074, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'checked', '\x7b226c6162656c223a226164646564206669656c64222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2262222c2268222c2264222c2267222c2261222c2263222c2266222c2265225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2d7205fc13604665b3f288e8bccba","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4070, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'unchecked', '\x7b226c6162656c223a2272656a6563746564207369676e616c227d', '{"alkstore-ref":"01a2d72060e73ce676b4b9c0f2a06955","alkstore-keep":"1576800000"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: signal ''amount'': value is the str ''tën'', expected an int; send the signal again with a valid value, or correct the type of wait_for ''amount''', 4138, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'changing set', '\x7b226c6162656c223a22706f70706564222c22776f726473223a5b22615f62222c22666967222c22c3a47066656c222c2270656172222c225a65627261222c223130222c22d0bad0bbd18ed187222c2239225d7d', '{"alkstore-ref":"01a2d7206180dc4a3a104c9bff066baf"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4103, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'checked', '\x7b226c6162656c223a2273616d6520617267756d656e7473222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2262222c2268222c2264222c2267222c2261222c2263222c2266222c2265225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2d7205fb1992f26dc34d2e9caea38","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4168, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'unchecked', '\x7b226c6162656c223a22656e756d206d656d626572227d', '{"alkstore-ref":"01a2d72060b6b7052c420b93a661425c","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4205, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (13, 'ledger', '\x2273616d6520617267756d656e747322', NULL, 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 300, 5, NULL, NULL, NULL, NULL, NULL, 4115, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'changing set', '\x7b226c6162656c223a226974657261746564222c22776f726473223a5b22615f62222c22666967222c22c3a47066656c222c2270656172222c225a65627261222c223130222c22d0bad0bbd18ed187222c2239225d7d', '{"alkstore-ref":"01a2d720615f1c65e265077ad2469c22"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4099, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'checked', '\x7b226c6162656c223a226f74686572206368696c64222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2262222c2268222c2264222c2267222c2261222c2263222c2266222c2265225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2d72060061ffa9bb813f76baef60b","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4157, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'unchecked', '\x7b226c6162656c223a226d69736d61746368227d', '{"alkstore-ref":"01a2d72060680bde8d1f9d0298a94501","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4201, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'unchecked', '\x7b226c6162656c223a226661696c6564207265706c6179227d', '{"alkstore-ref":"01a2d72060fbb34fb9cc230a065f2e83","alkstore-keep":"1576800000"}', 'delayed', 0, 1700006404, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'RuntimeError: bäd deploy', 4205, 'signal', 1700006400, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'unchecked', '\x7b226c6162656c223a227374696c6c206661696c696e67227d', '{"alkstore-ref":"01a2d720613b6b172edfa2e4097a7653","alkstore-keep":"1576800000"}', 'delayed', 0, 1700006405, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'RuntimeError: bäd deploy', 4205, 'signal', 1700006400, NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2d7205fbb7157febfa6d974a1cf88', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7205fbb38d8c7c62dffc23e5686', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/changing%20set', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "words"], "var_keyword": null}', '01a2d7205fbbd9a6f58acdfaccb362d8', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/checked', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": 2592000}, "parameters": ["label", "order"], "var_keyword": null, "keep": 1576800000}', '01a2d7205fbb08b3cd0f76263ba1adb0', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2d7205fbb81dda3e74dc3fec3e9e4', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7205fbb8c526afcffed64ae0525', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7205fbb8a29fd4b621fa9235212', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7205fbbac1b02d86096f0f7b9bd', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7205fbbbd66694a46bb3df4d8d2', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/ship', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["amount", "label", "order"], "var_keyword": null}', '01a2d7205fbb397bee4941b7a1bc8e76', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2d7205fbb7c39a4eeb28f125c1b70', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/unchecked', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": 2592000}, "parameters": ["label"], "var_keyword": null, "keep": 1576800000}', '01a2d7205fbbadaa9d03bffbf4794400', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2d7205fb651ac15588f275affd67f', '{"host": "host", "pid": 9667, "queues": [["alert", "host:9667:502e605b", 50, 0, false], ["blocking flow", "host:9667:502e605b", 50, 0, false], ["changing set", "host:9667:502e605b", 50, 0, false], ["checked", "host:9667:502e605b", 50, 0, false], ["flow", "host:9667:502e605b", 50, 0, false], ["fragile", "host:9667:502e605b", 50, 0, false], ["letter@mail", "host:9667:502e605b", 1, 0, false], ["parcel@mail", "host:9667:502e605b", 1, 0, false], ["plain", "host:9667:502e605b", 50, 0, false], ["ship", "host:9667:502e605b", 50, 0, false], ["tick", "host:9667:502e605b", 50, 0, false], ["unchecked", "host:9667:502e605b", 50, 0, false]], "tasks": [], "loops": [{"id": "host:9667:502e605b", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "ship": null, "changing set": null, "checked": null, "unchecked": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["0dd6d4a438584801", "3f4e8461fd48c092", "4db2c08c9c804175", "4f4ff5bde3fbea70", "67204c62518c698c", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95", "ec2f887b1e13882b", "process-01a2d7205f3a96b1a3b6fee79c138501"], "jobs": [], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006400, "seen_at": 1700006400}', '01a2d7205fe647a311ae2fbe625fcf2b', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2d7206002a06ec5384725cea4ebf5', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720600328cd162c3ad6a435951d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720600372e757ed8be0a864507d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/changing%20set', '{"task": "changing set", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d72060037ed947427fd21d9df779', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/checked', '{"task": "checked", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d7206003e3d60e776bc76bc8f889', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d7206003e20fc7027a1b6b578dd6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/3a261d23a857e3c8bf33a5cdd7dc2172', '0', '01a2d7206012d991a1874c28bb13a25b', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d72060035dff61b0572ce3d73c88', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d7206003a6939737dac3ecb35d53', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d7206003f9ae788eca06db5f2a9c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d7206003f9aabd682f09067060d6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/ship', '{"task": "ship", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d7206003ded5b20e26e037603b0a', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d7206003d0be41194d574ad8fb03', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/unchecked', '{"task": "unchecked", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d7206003d8d8632287ff15fe678d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/3a261d23a857e3c8bf33a5cdd7dc2172', '0', '01a2d7206012fabd709a3295ce2ab091', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/fc0898278c6585051f8c3b82b7959b2c.value', '{"v": 2, "name": "use 0", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "1ff77af2cdaec21b", "outline": "975bef8a14015ca5 11315e7bcf", "value": "use:old"}', '01a2d72060b6569aa516ac29a78027fe', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fef47769685b320209fc989/a3b142af6e97cfc3bb23e409ab83467a.value', '{"v": 2, "name": "use", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "4ae121bf5c572ce1", "outline": "ace3790fccb614c1", "value": "use:old"}', '01a2d72060c5dc33260d7732d2780687', 3276806400, '01a2d7205fef47769685b320209fc989');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fe271961e8ef7e09d1ab169/a3b142af6e97cfc3bb23e409ab83467a.value', '{"v": 2, "name": "use", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "a291e42fa5d322c1", "value": "use:old"}', '01a2d72060dc1039b40c6da835d2a340', 3276806400, '01a2d7205fe271961e8ef7e09d1ab169');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/f627e3594c37dafaf64df85d39505126.value', '{"v": 2, "name": "use 1", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "21eb87aa09e90d0d", "outline": "37eaa1ffc7e7b44a", "value": "use:old"}', '01a2d72060e8d9d98791c08f50c1ad0f', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/f9bf0a66250bc714bf0adacdc3847e5d.value', '{"v": 2, "name": "use 2", "kind": "step", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "c4ea21e9738f5c0c", "value": "use:old"}', '01a2d720612a0c2ef93d6c66674cf36f', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2d72060680bde8d1f9d0298a94501', 'null', '01a2d72079e4dcc51999ecb2b106ba2f', 1700006460, '01a2d72060680bde8d1f9d0298a94501');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2d72060fbb34fb9cc230a065f2e83', 'null', '01a2d720618a6deb14d58e13724eb4d4', 1700006460, '01a2d72060fbb34fb9cc230a065f2e83');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2d7205fc13604665b3f288e8bccba', 'null', '01a2d7206136d91ac3d4e5f6d25cb2e5', 1700006460, '01a2d7205fc13604665b3f288e8bccba');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fc13604665b3f288e8bccba/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "until": 1700013600, "since": 1700006400}', '01a2d7206136683db58ac777d046b230', 3276806400, '01a2d7205fc13604665b3f288e8bccba');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fc13604665b3f288e8bccba/attempt-2-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d7206136c538174422919e2cace4', 3276806400, '01a2d7205fc13604665b3f288e8bccba');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2d72060e73ce676b4b9c0f2a06955', 'null', '01a2d720633be6bc54cb5fee24180277', 1700006460, '01a2d72060e73ce676b4b9c0f2a06955');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2d72060b6b7052c420b93a661425c', 'null', '01a2d7207a10a2bc90f5a92c387d5e8c', 1700006460, '01a2d72060b6b7052c420b93a661425c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fc13604665b3f288e8bccba/a3b142af6e97cfc3bb23e409ab83467a.value', '{"v": 2, "name": "use", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "d1d2da1097880704", "outline": "bae5c4704ac36831", "value": "use:old"}', '01a2d72060cd912340dfd76001a121c0', 3276806400, '01a2d7205fc13604665b3f288e8bccba');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060061ffa9bb813f76baef60b/e5d5b971139eefeb36d6edb9938fa246.children', '{"v": 2, "name": "ship", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "599a588bf2480265", "outline": "b706f48e01bc8b95 11315ece42", "base": "01a2d7206107b4f1273bd18869", "count": 1, "tasks": [["ship", 1]]}', '01a2d7206107b4d5b905418a616c6aaf', 3276806400, '01a2d72060061ffa9bb813f76baef60b');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2d7206153e99bc47dc24869261273', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/54bfa4373eaf956917d71576ed0514b8', '1700002860', '01a2d72061535b817685e99a3513cf4b', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2d7206153f56fbabc91d3fe4c58f9', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2d720615300c1fafe896d2b2595bf', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2d7206153d03c7d73efccdefaccbe', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2d7206153d49cf931d69456d0b079', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2d72061534c1c6e8ae39f0e5e19d9', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/e5d5b971139eefeb36d6edb9938fa246', '1700002860', '01a2d72061530560f3a223f7981f259e', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/e61a3d78c65133c7260c43e719d97c46', '1700002860', '01a2d7206153c866b3c70c3dc026de06', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2d7206153b6c1befa7be683b1ebb3', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/f74b33da3ddc9eb8f55651da1b7794cb', '1700002860', '01a2d7206153ebda9baadac2bc93232c', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2d7206153be9f15891f8c25d61ddb', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060680bde8d1f9d0298a94501/a3b142af6e97cfc3bb23e409ab83467a.value', '{"v": 2, "name": "use", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "5d1a67bd287ffc76", "value": "use:old"}', '01a2d72061605b491f84d6ff0ffea791', 3276806400, '01a2d72060680bde8d1f9d0298a94501');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/6a75bc8446bcc4217fb21c926b204ea8.value', '{"v": 2, "name": "use 3", "kind": "step", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "5edf8bfb22689341", "value": "use:old"}', '01a2d720614bc3b48126094c6a9c997a', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060fbb34fb9cc230a065f2e83/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "2ab656b529dcd2b8", "value": "first:old"}', '01a2d7206160124793fc7e57408a9696', 3276806400, '01a2d72060fbb34fb9cc230a065f2e83');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2d7205fe271961e8ef7e09d1ab169', 'null', '01a2d72060f595e653e4fbde4eccb2a4', 1700006460, '01a2d7205fe271961e8ef7e09d1ab169');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2d7205fef47769685b320209fc989', 'null', '01a2d72060eb647d5511253b2b66d501', 1700006460, '01a2d7205fef47769685b320209fc989');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fe271961e8ef7e09d1ab169/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "until": 1700013600, "since": 1700006400}', '01a2d72060f45143552921005494867f', 3276806400, '01a2d7205fe271961e8ef7e09d1ab169');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fe271961e8ef7e09d1ab169/attempt-3-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d72060f5c04dd3b4035fd39a3080', 3276806400, '01a2d7205fe271961e8ef7e09d1ab169');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fe271961e8ef7e09d1ab169/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2d72060f5833dbcc5783516ced6b5', 3276806400, '01a2d7205fe271961e8ef7e09d1ab169');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fef47769685b320209fc989/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "until": 1700013600, "since": 1700006400}', '01a2d72060eb30f8ab3d4ef9cd7b3896', 3276806400, '01a2d7205fef47769685b320209fc989');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fef47769685b320209fc989/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d72060ec57fffb55019b9cd36a65', 3276806400, '01a2d7205fef47769685b320209fc989');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fef47769685b320209fc989/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2d72060eb0ea7c659db704dc383a6', 3276806400, '01a2d7205fef47769685b320209fc989');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/52135644932d485a627961d0cb932749.value', '{"v": 2, "name": "use 4", "kind": "step", "n": 5, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "7ef08c4ecdaf3a3c", "value": "use:old"}', '01a2d72061817778bd2efdb06eedcf4c', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060b6b7052c420b93a661425c/d6838c357444c5ad16992daa4e21303c.value', '{"v": 2, "name": "colour", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "724e87b04cf3815f", "enums": [["sample_replays:Colour"], "eJxjBAAAAgAC"], "value": "red"}', '01a2d720616812b5c34b2322beb63541', 3276806400, '01a2d72060b6b7052c420b93a661425c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/c15f7f4a69bf5448307f4614e7087a8f.value', '{"v": 2, "name": "use 5", "kind": "step", "n": 6, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "2beda135ce87ee86", "value": "use:old"}', '01a2d720619a5f6a28a5befcf5dd0a9a', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/ca4a53a65e9ccc32dec63306c0350121.value', '{"v": 2, "name": "use 6", "kind": "step", "n": 7, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "fbf66186ff279a54", "outline": "a1c20c6b2fe53324 8ab45e7bcf", "value": "use:old"}', '01a2d72061a5069c37bd7cbd3a09a57b', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/sets-0', '{"words": [3, 4, 6, 5, 2, 0, 7, 1]}', '01a2d720626bb024524edba55dbc1693', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-0', '{"words": [3, 4, 6, 5, 2, 0, 7, 1]}', '01a2d7206274f354b92fe11424ae7eb5', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 1018426779674663}, "value": "use:old"}', '01a2d720627b8d515a7f69170c029973', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/sets-1', '{"words 3513471943422157 2": [7, 5, 21, 13, 14, 12, 20, 16, 19, 8, 15, 6, 1, 23, 10, 4, 9, 18, 2, 0, 17, 11, 3, 22]}', '01a2d720628def706d4d5e6456b3ed56', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 1018426779674663}, "value": "use:old"}', '01a2d720628d4dd278cc4f3b85acd5ea', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/599c4643aacf6ea004f1705b82886c50.value', '{"v": 2, "name": "grown", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "use:old"}', '01a2d720629cfbdd80ed5d5ef7d0f423', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060061ffa9bb813f76baef60b/attempt-5-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d720629d6e74ccdfcf8829eb7e09', 3276806400, '01a2d72060061ffa9bb813f76baef60b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/e7f6c011776e8db7cd330b54174fd76f.value', '{"v": 2, "name": "6", "kind": "step", "n": 9, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "äpfel1:old"}', '01a2d72062ef6664bb4fe897dae107b9', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-5', '{"words 2918524820643269 6": [11, 10, 17, 13, 16, 6, 12, 5, 1, 19, 8, 4, 7, 15, 2, 0, 14, 9, 3, 18]}', '01a2d7206300ed1b21df918d3c3ab07e', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/4e07408562bedb8b60ce05c1decfe3ad.value', '{"v": 2, "name": "3", "kind": "step", "n": 6, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 2918524820643269}, "value": "fig0:old"}', '01a2d7206307568b73b902b6ee3d9a92', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/4a44dc15364204a80fe80e9039455cc1.value', '{"v": 2, "name": "10", "kind": "step", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "pear:old"}', '01a2d720631c5041d6efa1a8c92201c1', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/4fc82b26aecb47d2868c4efbe3581732.value', '{"v": 2, "name": "11", "kind": "step", "n": 14, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "Zebra:old"}', '01a2d7206328d102451315074e6cbd06', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-7', '{"words 2686947159902708 8": [15, 11, 14, 6, 10, 5, 1, 17, 8, 4, 7, 13, 2, 0, 12, 9, 3, 16]}', '01a2d7206337a09abf92c1684ed9ad82', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2d72060061ffa9bb813f76baef60b', 'null', '01a2d72064009fdc6fcdc0ecc1a8b363', 1700006460, '01a2d72060061ffa9bb813f76baef60b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060061ffa9bb813f76baef60b/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2d7206400c5fa94f86e740cd1e85e', 3276806400, '01a2d72060061ffa9bb813f76baef60b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/4e4d4a9e78486b76e44058af7661e5b2.value', '{"v": 2, "name": "use 7", "kind": "step", "n": 8, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "1ff77af2cdaec21b", "outline": "975bef8a14015ca5 11315e7bcf", "value": "use:old"}', '01a2d72061e5f39babe66ffec017978d', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/4d9187d5068e2d98984332e952a47fb8.value', '{"v": 2, "name": "use 8", "kind": "step", "n": 9, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "b7d230ed139d7436", "outline": "7c06b0afb62b730c", "value": "use:old"}', '01a2d72061fbfe4dc5828c5811a7a742', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/97f9e114074a5f080e12625ef05f49c4.value', '{"v": 2, "name": "use 9", "kind": "step", "n": 10, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "28de9bd37695d525", "value": "use:old"}', '01a2d7206203e3b06f76651fb227b30e', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/af6415551690559ff0d111283879b38c.value', '{"v": 2, "name": "use 10", "kind": "step", "n": 11, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "5e24f74813fce2be", "value": "use:old"}', '01a2d720620a144c7958495d1468ac3c', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/ce922519a3c3ecaf9b0986c2449c7680.value', '{"v": 2, "name": "transaction", "kind": "transaction", "n": 12, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "0059a1aff994f842", "value": "transaction:old"}', '01a2d720621b8cfe6cfdde25ec601039', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/e5d5b971139eefeb36d6edb9938fa246.children', '{"v": 2, "name": "ship", "kind": "call", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "cf141183acfdb689", "outline": "95bee14f8ef235df 11315ece42", "base": "01a2d720622bc666a600bda171", "count": 1, "tasks": [["ship", 1]]}', '01a2d720622bb192eaab00c8dd9ecce3', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720613b6b172edfa2e4097a7653/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "059ff6512fb3f33d", "value": "first:old"}', '01a2d720626b68580a517650dd18cf78', 3276806400, '01a2d720613b6b172edfa2e4097a7653');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/599c4643aacf6ea004f1705b82886c50.value', '{"v": 2, "name": "grown", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "use:old"}', '01a2d72062a79715f7046f36b1f3423e', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-2', '{"words 3387613603788023 3": [5, 20, 12, 13, 11, 19, 15, 18, 7, 14, 6, 1, 22, 9, 4, 8, 17, 2, 0, 16, 10, 3, 21]}', '01a2d72062afa9e4d5848c17020e61e2', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/5feceb66ffc86f38d952786c6d696c79.value', '{"v": 2, "name": "0", "kind": "step", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3387613603788023}, "value": "Zebra0:old"}', '01a2d72062bd8d5b7c31f5c5dc09c140', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-9', '{"words 2314324621629749 10": [13, 6, 10, 5, 1, 15, 8, 4, 7, 12, 2, 0, 11, 9, 3, 14]}', '01a2d720637b058890a2c7dcd9d5d34f', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-11', '{"words 2080211650574206 12": [9, 5, 1, 13, 7, 4, 6, 11, 2, 0, 10, 8, 3, 12]}', '01a2d72064019ae33b0945230913748f', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/19581e27de7ced00ff1ce50b2047e7a5.value', '{"v": 2, "name": "9", "kind": "step", "n": 12, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 2080211650574206}, "value": "Zebra1:old"}', '01a2d7206409ef2b402bb3e4022c1193', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/4fc82b26aecb47d2868c4efbe3581732.value', '{"v": 2, "name": "11", "kind": "step", "n": 14, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 1792483295589421}, "value": "Zebra:old"}', '01a2d720643b16ef724ff3f4625114f9', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('code/f74b33da3ddc9eb8f55651da1b7794cb/0dd6d4a438584801/01a2d7206180dc4a3a104c9bff066baf', 'null', '01a2d720643d3a9027d8e36c7ae6687a', 1700006460, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 15, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 1792483295589421}, "until": 1700013600, "since": 1700006400}', '01a2d720643d847ba298051e1c9b613e', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/attempt-12-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d720643d2728d663acf580588a9a', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fc13604665b3f288e8bccba/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2d7206136783bdc8c138dc076f001', 3276806400, '01a2d7205fc13604665b3f288e8bccba');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060680bde8d1f9d0298a94501/attempt-6-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d72061803639564ad67a17bd47db', 3276806400, '01a2d72060680bde8d1f9d0298a94501');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060b6b7052c420b93a661425c/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d720619b16b4c6e21296436d6eb8', 3276806400, '01a2d72060b6b7052c420b93a661425c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060e73ce676b4b9c0f2a06955/attempt-8-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d7206157586f75305d0e2fcc3beb', 3276806400, '01a2d72060e73ce676b4b9c0f2a06955');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060fbb34fb9cc230a065f2e83/attempt-9-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d720618ad87fbdee842baf046a37', 3276806400, '01a2d72060fbb34fb9cc230a065f2e83');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060fbb34fb9cc230a065f2e83/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:9667:502e605b"}', '01a2d72061896a007ba551bdddbc59d2', 3276806400, '01a2d72060fbb34fb9cc230a065f2e83');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060fbb34fb9cc230a065f2e83/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "3f4e8461fd48c092"}', '01a2d720618ae3c3bb7d63f0ad9ed6a7', 3276806400, '01a2d72060fbb34fb9cc230a065f2e83');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060e73ce676b4b9c0f2a06955/cf38d95c9c6b1d9d5125c04d41a54df5.waited', '{"v": 2, "name": "amount", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "had_value": true, "fits": false}', '01a2d720633bf53b9013ab9548ab2b0a', 3276806400, '01a2d72060e73ce676b4b9c0f2a06955');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060e73ce676b4b9c0f2a06955/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "amount"]], "signals": ["amount"], "children": {}, "version": "3f4e8461fd48c092", "retries": 0, "holder": "process-01a2d7205f3a96b1a3b6fee79c138501@0", "held": {"reason": "signal ''amount'': value is the str ''t\u00ebn'', expected an int; send the signal again with a valid value, or correct the type of wait_for ''amount''", "ends_with_deploy": true}}', '01a2d720633ce9e06ba6acee8d2fa0d0', 3276806400, '01a2d72060e73ce676b4b9c0f2a06955');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060680bde8d1f9d0298a94501/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "had_value": true, "fits": true}', '01a2d72079e32395691c1edb26ce5f37', 3276806400, '01a2d72060680bde8d1f9d0298a94501');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060680bde8d1f9d0298a94501/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "until"]], "signals": [], "children": {}, "version": "3f4e8461fd48c092"}', '01a2d72079e4f0f327ad7d3903b7988c', 3276806400, '01a2d72060680bde8d1f9d0298a94501');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060b6b7052c420b93a661425c/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "had_value": true, "fits": true}', '01a2d7207a0f6aef3c059ed69ca9114b', 3276806400, '01a2d72060b6b7052c420b93a661425c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060b6b7052c420b93a661425c/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "until"]], "signals": [], "children": {}, "version": "3f4e8461fd48c092"}', '01a2d7207a105e37f85bacc69a7bba37', 3276806400, '01a2d72060b6b7052c420b93a661425c');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2d720613b6b172edfa2e4097a7653', 'null', '01a2d7206273a1090f593a71b613db52', 1700006460, '01a2d720613b6b172edfa2e4097a7653');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/attempt-1-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d720625c625b166cfb77c2eab68d', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720613b6b172edfa2e4097a7653/attempt-10-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d7206274bef3a36d3f045977589b', 3276806400, '01a2d720613b6b172edfa2e4097a7653');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720613b6b172edfa2e4097a7653/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:9667:502e605b"}', '01a2d720627301868e7c067ce5abb4eb', 3276806400, '01a2d720613b6b172edfa2e4097a7653');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720613b6b172edfa2e4097a7653/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "3f4e8461fd48c092"}', '01a2d7206274c0802eb2b454e4a37508', 3276806400, '01a2d720613b6b172edfa2e4097a7653');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/5feceb66ffc86f38d952786c6d696c79.value', '{"v": 2, "name": "0", "kind": "step", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "Zebra0:old"}', '01a2d72062ac4c2cca6c9f229ddf4acd', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/d4735e3a265e16eee03f59718b9b5d03.value', '{"v": 2, "name": "2", "kind": "step", "n": 5, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "ключ:old"}', '01a2d72062d6fd376e4b435d3dcd2c0c', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d7206107b4f1273bd18869000000/outcome', '{"task":"ship","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9667:502e605b"],"result":"ship:old"}', '01a2d7206107b4f1273bd18869000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d720622bc666a600bda171000000/outcome', '{"task":"ship","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9667:502e605b"],"result":"ship:old"}', '01a2d720622bc666a600bda171000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/2c624232cdd221771294dfbb310aca00.value', '{"v": 2, "name": "8", "kind": "step", "n": 11, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "äpfel0:old"}', '01a2d720630c6b7b11eb7aad6a0ad1ba', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/19581e27de7ced00ff1ce50b2047e7a5.value', '{"v": 2, "name": "9", "kind": "step", "n": 12, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "Zebra1:old"}', '01a2d7206314c4d094b8d8c62291bba7', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-6', '{"words 2688594215605554 7": [10, 16, 12, 15, 6, 11, 5, 1, 18, 8, 4, 7, 14, 2, 0, 13, 9, 3, 17]}', '01a2d720631b43da8366dad8f698c53e', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2d7205fb1992f26dc34d2e9caea38', 'null', '01a2d720644f8c9511bec269e6f36157', 1700006460, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2d72064508a28686a55f4322aa973', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-1', '{"words 3513471943422157 2": [7, 5, 21, 13, 14, 12, 20, 16, 19, 8, 15, 6, 1, 23, 10, 4, 9, 18, 2, 0, 17, 11, 3, 22]}', '01a2d720629b3edc49c1639da3c387b4', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/6b86b273ff34fce19d6b804eff5a3f57.value', '{"v": 2, "name": "1", "kind": "step", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "91:old"}', '01a2d72062b4d923aeaf921cf8a19928', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-3', '{"words 3142284700845542 4": [19, 11, 12, 10, 18, 14, 17, 6, 13, 5, 1, 21, 8, 4, 7, 16, 2, 0, 15, 9, 3, 20]}', '01a2d72062c9046f66fa017e36f093c5', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/6b86b273ff34fce19d6b804eff5a3f57.value', '{"v": 2, "name": "1", "kind": "step", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3142284700845542}, "value": "91:old"}', '01a2d72062da30b9e62a15a5e75a0586', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/4e07408562bedb8b60ce05c1decfe3ad.value', '{"v": 2, "name": "3", "kind": "step", "n": 6, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "fig0:old"}', '01a2d72062dcdea66dc74dd2f3142fc5', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-4', '{"words 3087729334269008 5": [11, 12, 10, 18, 14, 17, 6, 13, 5, 1, 20, 8, 4, 7, 16, 2, 0, 15, 9, 3, 19]}', '01a2d72062e329968970810045780e73', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/4b227777d4dd1fc61c6f884f48641d02.value', '{"v": 2, "name": "4", "kind": "step", "n": 7, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "fig1:old"}', '01a2d72062e7e51798b6ee9943be5215', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/ef2d127de37b942baad06145e54b0c61.value', '{"v": 2, "name": "5", "kind": "step", "n": 8, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "fig:old"}', '01a2d72062eb9ef3ae71d11c00e34ee1', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/d4735e3a265e16eee03f59718b9b5d03.value', '{"v": 2, "name": "2", "kind": "step", "n": 5, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3087729334269008}, "value": "ключ:old"}', '01a2d72062eb670838a862504ee708eb', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/4b227777d4dd1fc61c6f884f48641d02.value', '{"v": 2, "name": "4", "kind": "step", "n": 7, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 2688594215605554}, "value": "fig1:old"}', '01a2d7206327812f69d66de94d4500a1', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/ef2d127de37b942baad06145e54b0c61.value', '{"v": 2, "name": "5", "kind": "step", "n": 8, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 2686947159902708}, "value": "fig:old"}', '01a2d7206343660df219cccee3b201cc', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('code/f74b33da3ddc9eb8f55651da1b7794cb/0dd6d4a438584801/01a2d720615f1c65e265077ad2469c22', 'null', '01a2d720633815c63e2eff68104aeec0', 1700006460, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-54bfa4373eaf956917d71576ed0514b8/process-01a2d7205f3a96b1a3b6fee79c138501@0/01a2d72060e73ce676b4b9c0f2a06955', 'null', '01a2d720633bb882618316599303da91', 1700006460, '01a2d72060e73ce676b4b9c0f2a06955');
INSERT INTO alkstore.__alkstore_records VALUES ('held/54bfa4373eaf956917d71576ed0514b8/01a2d72060e73ce676b4b9c0f2a06955', 'null', '01a2d72060e73ce676b4b9c0f2a06955', 1700006401, '01a2d72060e73ce676b4b9c0f2a06955');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060e73ce676b4b9c0f2a06955/cf38d95c9c6b1d9d5125c04d41a54df5.rejected', '{"name": "amount", "kind": "wait_for", "at": 1700006400, "wall": 1798905553.4066257, "dead": false, "value": "t\u00ebn"}', '01a2d720633cd5cc197f6618398bca75', 3276806400, '01a2d72060e73ce676b4b9c0f2a06955');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 15, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "until": 1700013600, "since": 1700006400}', '01a2d72063382d3aa8605a88b806446f', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/attempt-11-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9667:502e605b", "error": null}', '01a2d72063380e06907588f74df26552', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "0dd6d4a438584801"}', '01a2d72063388dcde9e7de9fde98cbfa', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060061ffa9bb813f76baef60b/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "until": 1700013600, "since": 1700006400}', '01a2d72063ffc38ee7c7e0a0822566d7', 3276806400, '01a2d72060061ffa9bb813f76baef60b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720615f1c65e265077ad2469c22/7902699be42c8a8e46fbbb4501726517.value', '{"v": 2, "name": "7", "kind": "step", "n": 10, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 3513471943422157}, "value": "pear0:old"}', '01a2d7206301bcdc949636e8a9570a45', 3276806400, '01a2d720615f1c65e265077ad2469c22');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-8', '{"words 2548874682235106 9": [11, 14, 6, 10, 5, 1, 16, 8, 4, 7, 13, 2, 0, 12, 9, 3, 15]}', '01a2d720634c20193584b0ae428c6a53', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/e7f6c011776e8db7cd330b54174fd76f.value', '{"v": 2, "name": "6", "kind": "step", "n": 9, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 2548874682235106}, "value": "äpfel1:old"}', '01a2d720637914233510931ad6544170', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060061ffa9bb813f76baef60b/e5d5b971139eefeb36d6edb9938fa246.value', '{"v": 2, "name": "ship", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "599a588bf2480265", "base": "01a2d7206107b4f1273bd18869", "at": [1700006400.0, 1798905553.628932], "tasks": [["ship", 1]], "failed": {}, "value": ["ship:old"]}', '01a2d7206389968cf5f3fdc8efd3f4bc', 3276806400, '01a2d72060061ffa9bb813f76baef60b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/2c624232cdd221771294dfbb310aca00.value', '{"v": 2, "name": "8", "kind": "step", "n": 11, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 2154227537008974}, "value": "äpfel0:old"}', '01a2d72063af1717f41a29224241244b', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/7902699be42c8a8e46fbbb4501726517.value', '{"v": 2, "name": "7", "kind": "step", "n": 10, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 2314324621629749}, "value": "pear0:old"}', '01a2d72063871f5f0a18b96cc5a022e1', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-10', '{"words 2154227537008974 11": [6, 10, 5, 1, 14, 8, 4, 7, 12, 2, 0, 11, 9, 3, 13]}', '01a2d72063937114e5e06364db33f64b', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-12', '{"words 2066621460354482 13": [5, 1, 12, 7, 4, 6, 10, 2, 0, 9, 8, 3, 11]}', '01a2d7206415e518bd354041b372e9d3', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/4a44dc15364204a80fe80e9039455cc1.value', '{"v": 2, "name": "10", "kind": "step", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "sets": {"words": 2066621460354482}, "value": "pear:old"}', '01a2d720642e2344cae7df5b6555db4d', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/sets-13', '{"words 1792483295589421 14": [1, 11, 6, 4, 5, 9, 2, 0, 8, 7, 3, 10]}', '01a2d72064340463c7a916a4550b9ec5', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/e5d5b971139eefeb36d6edb9938fa246.value', '{"v": 2, "name": "ship", "kind": "call", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "call": "cf141183acfdb689", "base": "01a2d720622bc666a600bda171", "at": [1700006400.0, 1798905553.595528], "tasks": [["ship", 1]], "failed": {}, "value": ["ship:old"]}', '01a2d720643b5de853188010cabcbd28', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2d72067de72960fc5c57b8eac8b8a', 1700006440, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2d720708e4537e0b499e55d48be9a', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060680bde8d1f9d0298a94501/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798905559.4269948, "dead": false, "value": "öld"}', '01a2d7207978904afb3dfe4a08e827fe', 1700006460, '01a2d72060680bde8d1f9d0298a94501');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060b6b7052c420b93a661425c/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798905559.4468193, "dead": false, "value": "öld"}', '01a2d720798b73ae36fbf3205138ce8f', 1700006460, '01a2d72060b6b7052c420b93a661425c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060e73ce676b4b9c0f2a06955/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798905559.460449, "dead": false, "value": "öld"}', '01a2d720799bc21d5612c8482fb5cdd6', 1700006460, '01a2d72060e73ce676b4b9c0f2a06955');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060fbb34fb9cc230a065f2e83/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798905559.4756927, "dead": false, "value": "öld"}', '01a2d72079abb0c15be93859b53328db', 1700006460, '01a2d72060fbb34fb9cc230a065f2e83');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720613b6b172edfa2e4097a7653/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798905559.4883518, "dead": false, "value": "öld"}', '01a2d72079b7b5ae14d173202bd7a0de', 1700006460, '01a2d720613b6b172edfa2e4097a7653');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060680bde8d1f9d0298a94501/2e3200de84b9cada83900111ef25b8bf.until', '{"v": 2, "name": "until", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "until": 1700013600, "since": 1700006400}', '01a2d72079e34a7b8ad1b4aebe88d3c4', 3276806400, '01a2d72060680bde8d1f9d0298a94501');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060680bde8d1f9d0298a94501/mismatches', '{"use": "its arguments differ from those of an earlier run, so its saved value may belong to other work"}', '01a2d72079e36713a12dfec2a9a1e3ee', 3276806400, '01a2d72060680bde8d1f9d0298a94501');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060b6b7052c420b93a661425c/2e3200de84b9cada83900111ef25b8bf.until', '{"v": 2, "name": "until", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "until": 1700013600, "since": 1700006400}', '01a2d7207a10e560a4756681a90ea5b7', 3276806400, '01a2d72060b6b7052c420b93a661425c');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2d7205fb651ac15588f275affd67f', '{"checked": [0, 0, 0, 7, 0, 0, null], "unchecked": [0, 2, 0, 10, 0, 0, null], "changing set": [0, 0, 0, 2, 0, 0, null], "ship": [2, 0, 0, 2, 0, 0, null]}', '01a2d7207f40a3692fde4ec7c525c452', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006400/01a2d7205fb651ac15588f275affd67f', '{"ship": [0.0, 0.0, [[0, 2]]], "unchecked": [0.0, 0.0, [[0, 2]]]}', '01a2d7207f40806ca0946c0b5b406f6c', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7206180dc4a3a104c9bff066baf/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "0dd6d4a438584801"}', '01a2d720643d2cd98358c377bf01dd61', 3276806400, '01a2d7206180dc4a3a104c9bff066baf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7205fb1992f26dc34d2e9caea38/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 14, "from": 1700006400, "to": 1700006400, "worker": "host:9667:502e605b", "until": 1700013600, "since": 1700006400}', '01a2d720644f81c65c43caffb27f9082', 3276806400, '01a2d7205fb1992f26dc34d2e9caea38');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2d72067b8a2ded1f845b0683fe5b5', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "ledger": [0, 0, 0, 0, 0, 0, 1]}', '01a2d72067d400423040976be354f1ca', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d72060fbb34fb9cc230a065f2e83/error/replay-1', '{"attempt": 1, "at": 1798905559.5885398, "error": "RuntimeError: b\u00e4d deploy", "traceback": "Traceback (most recent call last):\n  File \"sample_replays.py\", line 78, in _unchecked\n    raise RuntimeError(\"b\u00e4d deploy\")\nRuntimeError: b\u00e4d deploy\n"}', '01a2d7207a245f1637d3ecd5b7bb966c', 3276806400, '01a2d72060fbb34fb9cc230a065f2e83');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d720613b6b172edfa2e4097a7653/error/replay-1', '{"attempt": 1, "at": 1798905559.5777054, "error": "RuntimeError: b\u00e4d deploy", "traceback": "Traceback (most recent call last):\n  File \"sample_replays.py\", line 78, in _unchecked\n    raise RuntimeError(\"b\u00e4d deploy\")\nRuntimeError: b\u00e4d deploy\n"}', '01a2d7207a1995e8c7dd0d4686005ff3', 3276806400, '01a2d720613b6b172edfa2e4097a7653');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72060fbb34fb9cc230a065f2e83/failed-replays', '1', '01a2d7207a2421360a3b0eddd998fc19', 3276806400, '01a2d72060fbb34fb9cc230a065f2e83');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d720613b6b172edfa2e4097a7653/failed-replays', '1', '01a2d7207a19f2d1724bfaab6d136403', 3276806400, '01a2d720613b6b172edfa2e4097a7653');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/setbacks/01a2d7205f352c70db1d07d3a1894dac', '{"failures": [{"name": "unchecked", "since": 1700006400, "at": 1700006400, "successes": 0, "is_final": false, "is_expected": false, "pattern": "e69cc5748e3492a8f629bf341c71aab9", "pattern_count": 2, "example": "job/01a2d72060fbb34fb9cc230a065f2e83/error/1"}], "snoozes": []}', '01a2d7207f400ef2040d2f114e1f79e8', 1700013600, NULL);
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, false);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 15, true);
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
