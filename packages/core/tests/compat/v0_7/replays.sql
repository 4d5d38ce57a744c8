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
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'checked', '\x7b226c6162656c223a226164646564206669656c64222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2264222c2263222c2268222c2266222c2265222c2261222c2267222c2262225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2cfc16b6a2c28b9cad27e51216be0","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4064, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'checked', '\x7b226c6162656c223a226f7468657220617267756d656e7473222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2264222c2263222c2268222c2266222c2265222c2261222c2267222c2262225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2cfc16bbc834e3c6ce789d57af3c9","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4067, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'checked', '\x7b226c6162656c223a226f74686572206669656c64222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2264222c2263222c2268222c2266222c2265222c2261222c2267222c2262225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2cfc16c101b12c310047ec3d2de0e","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4069, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'unchecked', '\x7b226c6162656c223a2272656a6563746564207369676e616c227d', '{"alkstore-ref":"01a2cfc16d7272419a030cbfee104a6c","alkstore-keep":"1576800000"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'held: signal ''amount'': value is the str ''tën'', expected an int; send the signal again with a valid value, or correct the type of wait_for ''amount''', 4119, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'checked', '\x7b226c6162656c223a226f74686572206368696c64222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2264222c2263222c2268222c2266222c2265222c2261222c2267222c2262225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2cfc16c7998dea51f45a69a7a9f43","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4148, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'checked', '\x7b226c6162656c223a2273616d6520617267756d656e7473222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2264222c2263222c2268222c2266222c2265222c2261222c2267222c2262225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2cfc16b3c55b04f92b1da1d6a3d2b","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4180, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'unchecked', '\x7b226c6162656c223a226d69736d61746368227d', '{"alkstore-ref":"01a2cfc16cfe043ce7cefde0e0c302c2","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4198, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'unchecked', '\x7b226c6162656c223a22656e756d206d656d626572227d', '{"alkstore-ref":"01a2cfc16d21b2779f597cd715ab2389","alkstore-keep":"1576800000"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 4202, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'unchecked', '\x7b226c6162656c223a226661696c6564207265706c6179227d', '{"alkstore-ref":"01a2cfc16dd92f7f24cd24fbb8548003","alkstore-keep":"1576800000"}', 'delayed', 0, 1700006403, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'RuntimeError: bäd deploy', 4202, 'signal', 1700006400, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'changing set', '\x7b226c6162656c223a226974657261746564222c22776f726473223a5b22d0bad0bbd18ed187222c22615f62222c2239222c22666967222c2270656172222c225a65627261222c22c3a47066656c222c223130225d7d', '{"alkstore-ref":"01a2cfc16e9c65016e2295afdefdc862"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4095, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'unchecked', '\x7b226c6162656c223a227374696c6c206661696c696e67227d', '{"alkstore-ref":"01a2cfc16e2283091c8fbde2b70a5cd8","alkstore-keep":"1576800000"}', 'delayed', 0, 1700006402, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, 'RuntimeError: bäd deploy', 4202, 'signal', 1700006400, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'ledger', '\x2273616d6520617267756d656e747322', NULL, 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 300, 5, NULL, NULL, NULL, NULL, NULL, 4115, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'changing set', '\x7b226c6162656c223a22706f70706564222c22776f726473223a5b22d0bad0bbd18ed187222c22615f62222c2239222c22666967222c2270656172222c225a65627261222c22c3a47066656c222c223130225d7d', '{"alkstore-ref":"01a2cfc16ebef0e0b83dcce780daa73e"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4097, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2cfc16b4ece191d34a53ac18e7408', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc16b4ebc30ea7099d2018a0e48', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/changing%20set', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "words"], "var_keyword": null}', '01a2cfc16b4ec5761dd46aececf21443', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/checked', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": 2592000}, "parameters": ["label", "order"], "var_keyword": null, "keep": 1576800000}', '01a2cfc16b4ef2d5abacabd7fe8803c8', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2cfc16b4e9918f8064158cd5cbbf0', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc16b4e2796eb37536b0220bd9c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc16b4e5603f9b143cfe8b79c34', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc16b4e31df0742eb9a22410a9f', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc16b4e8353cadf97f1d6915680', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/ship', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["amount", "label", "order"], "var_keyword": null}', '01a2cfc16b4e85149b6c49ed08db4a5b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2cfc16b4e9a1e9095e99fa9880872', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/unchecked', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": 2592000}, "parameters": ["label"], "var_keyword": null, "keep": 1576800000}', '01a2cfc16b4e9d3c20ebebbb9ceb4277', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2cfc16c418de44f1434f2e3dfa25c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c480ad29a2e794c00ff50a6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c48c2491942d940113a8658', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/changing%20set', '{"task": "changing set", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c488aeba0bc874727541be5', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/checked', '{"task": "checked", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c48a9e27b392764a31b9220', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c482fb85fe71f76341dda68', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c48e067655498495fa0b7f6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2cfc16b45cc108307318e8e44fc9a', '{"host": "host", "pid": 22862, "queues": [["alert", "host:22862:c7411154", 50, 0, false], ["blocking flow", "host:22862:c7411154", 50, 0, false], ["changing set", "host:22862:c7411154", 50, 0, false], ["checked", "host:22862:c7411154", 50, 0, false], ["flow", "host:22862:c7411154", 50, 0, false], ["fragile", "host:22862:c7411154", 50, 0, false], ["letter@mail", "host:22862:c7411154", 1, 0, false], ["parcel@mail", "host:22862:c7411154", 1, 0, false], ["plain", "host:22862:c7411154", 50, 0, false], ["ship", "host:22862:c7411154", 50, 0, false], ["tick", "host:22862:c7411154", 50, 0, false], ["unchecked", "host:22862:c7411154", 50, 0, false]], "tasks": [], "loops": [{"id": "host:22862:c7411154", "stopping": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "ship": null, "changing set": null, "checked": null, "unchecked": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["0dd6d4a438584801", "3f4e8461fd48c092", "4db2c08c9c804175", "4f4ff5bde3fbea70", "67204c62518c698c", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95", "ec2f887b1e13882b", "process-01a2cfc16b16694a2ca77d9bbb223458"], "jobs": [], "started_at": 1700006400, "seen_at": 1700006400}', '01a2cfc17bccc0269f3791d84a3fc9da', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c482c11d8ee0792261fe5c3', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c486d287cd28fe5dca31057', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c48dd85b8a34d7a9a36ec6e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/ship', '{"task": "ship", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c48f78a67690b4552c95fc1', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c48186a702782ef40d0a93e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/unchecked', '{"task": "unchecked", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc16c48f59eb146cd05676cbdaf', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/3a261d23a857e3c8bf33a5cdd7dc2172', '0', '01a2cfc16c80679dbc507a7c44bf1a9d', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/fc0898278c6585051f8c3b82b7959b2c.value', '{"v": 2, "name": "use 0", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "1ff77af2cdaec21b", "outline": "975bef8a14015ca5 11315e7bcf", "value": "use:old"}', '01a2cfc16d97b72f9592dbd980bd9992', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b6a2c28b9cad27e51216be0/a3b142af6e97cfc3bb23e409ab83467a.value', '{"v": 2, "name": "use", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "d1d2da1097880704", "outline": "bae5c4704ac36831", "value": "use:old"}', '01a2cfc16d9b8bdfcf9a1bd2cc76f0c3', 3276806400, '01a2cfc16b6a2c28b9cad27e51216be0');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2cfc16e20f8d10095d273a462cfa5', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/54bfa4373eaf956917d71576ed0514b8', '1700002860', '01a2cfc16e211bea7cf84b9d4455408f', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2cfc16e2000a7fcda5d49e3136f0f', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2cfc16e2097f043a796cdf38b5839', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2cfc16e202b677f2dd0b1e864265d', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2cfc16e20b76daa7cf8af3f79b463', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2cfc16e20a3f72a64e96cd1949910', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/e5d5b971139eefeb36d6edb9938fa246', '1700002860', '01a2cfc16e209b3804cb9e21804678cc', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/e61a3d78c65133c7260c43e719d97c46', '1700002860', '01a2cfc16e20e73a4d8133c3d65cb571', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2cfc16e20368930442dbc5a497bb1', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/f74b33da3ddc9eb8f55651da1b7794cb', '1700002860', '01a2cfc16e20ef7bcf4a2e6e77d4fd39', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2cfc16e20e1b9da62b4c19de6c0cb', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16cfe043ce7cefde0e0c302c2/a3b142af6e97cfc3bb23e409ab83467a.value', '{"v": 2, "name": "use", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "5d1a67bd287ffc76", "value": "use:old"}', '01a2cfc16e4af9370aa9286400641dc5', 3276806400, '01a2cfc16cfe043ce7cefde0e0c302c2');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2cfc16dd92f7f24cd24fbb8548003', 'null', '01a2cfc16f79110460cfd1fbe7bcfec9', 1700006460, '01a2cfc16dd92f7f24cd24fbb8548003');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2cfc16e2283091c8fbde2b70a5cd8', 'null', '01a2cfc16f9ad8f2dfaafb15051c9427', 1700006460, '01a2cfc16e2283091c8fbde2b70a5cd8');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2cfc16c7998dea51f45a69a7a9f43', 'null', '01a2cfc172ddca9eb4059b437a5b2e1e', 1700006460, '01a2cfc16c7998dea51f45a69a7a9f43');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/3a261d23a857e3c8bf33a5cdd7dc2172', '0', '01a2cfc16cd719c7102dfaed1292e74c', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16c101b12c310047ec3d2de0e/a3b142af6e97cfc3bb23e409ab83467a.value', '{"v": 2, "name": "use", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "4ae121bf5c572ce1", "outline": "ace3790fccb614c1", "value": "use:old"}', '01a2cfc16db93280beeb6cb63ae5ce34', 3276806400, '01a2cfc16c101b12c310047ec3d2de0e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16bbc834e3c6ce789d57af3c9/a3b142af6e97cfc3bb23e409ab83467a.value', '{"v": 2, "name": "use", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "a291e42fa5d322c1", "value": "use:old"}', '01a2cfc16db1ecf65c3d65c3fb5064fd', 3276806400, '01a2cfc16bbc834e3c6ce789d57af3c9');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16c7998dea51f45a69a7a9f43/e5d5b971139eefeb36d6edb9938fa246.children', '{"v": 2, "name": "ship", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "599a588bf2480265", "outline": "b706f48e01bc8b95 11315ece42", "base": "01a2cfc16da307e740dc7659d3", "count": 1, "tasks": [["ship", 1]]}', '01a2cfc16da35e9fedd4f0f32c0bec84', 3276806400, '01a2cfc16c7998dea51f45a69a7a9f43');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/f627e3594c37dafaf64df85d39505126.value', '{"v": 2, "name": "use 1", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "21eb87aa09e90d0d", "outline": "37eaa1ffc7e7b44a", "value": "use:old"}', '01a2cfc16de9d7255950fa8ae1aef1e4', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d21b2779f597cd715ab2389/d6838c357444c5ad16992daa4e21303c.value', '{"v": 2, "name": "colour", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "724e87b04cf3815f", "enums": [["sample_replays:Colour"], "eJxjBAAAAgAC"], "value": "red"}', '01a2cfc16e22f747a98c8380e0e4c785', 3276806400, '01a2cfc16d21b2779f597cd715ab2389');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/f9bf0a66250bc714bf0adacdc3847e5d.value', '{"v": 2, "name": "use 2", "kind": "step", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "c4ea21e9738f5c0c", "value": "use:old"}', '01a2cfc16e233216a0e1ae2ab049ec9f', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/6a75bc8446bcc4217fb21c926b204ea8.value', '{"v": 2, "name": "use 3", "kind": "step", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "5edf8bfb22689341", "value": "use:old"}', '01a2cfc16ea4ff1705eaaab2ed2be041', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/52135644932d485a627961d0cb932749.value', '{"v": 2, "name": "use 4", "kind": "step", "n": 5, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "7ef08c4ecdaf3a3c", "value": "use:old"}', '01a2cfc16ebe94c26a13d863153663e7', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/c15f7f4a69bf5448307f4614e7087a8f.value', '{"v": 2, "name": "use 5", "kind": "step", "n": 6, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "2beda135ce87ee86", "value": "use:old"}', '01a2cfc16eec8029a5ba77faff60b65a', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16dd92f7f24cd24fbb8548003/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "2ab656b529dcd2b8", "value": "first:old"}', '01a2cfc16f551f7251db6bd0ac06f3e7', 3276806400, '01a2cfc16dd92f7f24cd24fbb8548003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/ca4a53a65e9ccc32dec63306c0350121.value', '{"v": 2, "name": "use 6", "kind": "step", "n": 7, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "fbf66186ff279a54", "outline": "a1c20c6b2fe53324 8ab45e7bcf", "value": "use:old"}', '01a2cfc16f592e41cc1f7b4b23e425c5', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e2283091c8fbde2b70a5cd8/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "059ff6512fb3f33d", "value": "first:old"}', '01a2cfc16f6800a7b3c7d0d6ec500481', 3276806400, '01a2cfc16e2283091c8fbde2b70a5cd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/4e4d4a9e78486b76e44058af7661e5b2.value', '{"v": 2, "name": "use 7", "kind": "step", "n": 8, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "1ff77af2cdaec21b", "outline": "975bef8a14015ca5 11315e7bcf", "value": "use:old"}', '01a2cfc16f8b3cdf84cf67257a1f751b', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/4d9187d5068e2d98984332e952a47fb8.value', '{"v": 2, "name": "use 8", "kind": "step", "n": 9, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "b7d230ed139d7436", "outline": "7c06b0afb62b730c", "value": "use:old"}', '01a2cfc16fcf73272399feba12922bcf', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2cfc16cfe043ce7cefde0e0c302c2', 'null', '01a2cfc1885a40e6d0170cbfbcdf7ce6', 1700006460, '01a2cfc16cfe043ce7cefde0e0c302c2');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2cfc16d7272419a030cbfee104a6c', 'null', '01a2cfc17102e889997bb4da0d82ffa5', 1700006460, '01a2cfc16d7272419a030cbfee104a6c');
INSERT INTO alkstore.__alkstore_records VALUES ('code/54bfa4373eaf956917d71576ed0514b8/3f4e8461fd48c092/01a2cfc16d21b2779f597cd715ab2389', 'null', '01a2cfc188bb07eb8c0f22837dcf9d91', 1700006460, '01a2cfc16d21b2779f597cd715ab2389');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2cfc16b6a2c28b9cad27e51216be0', 'null', '01a2cfc16dfe32f4fda9c357494305ed', 1700006460, '01a2cfc16b6a2c28b9cad27e51216be0');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2cfc16bbc834e3c6ce789d57af3c9', 'null', '01a2cfc16e0c39985f7859dea0974e66', 1700006460, '01a2cfc16bbc834e3c6ce789d57af3c9');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2cfc16c101b12c310047ec3d2de0e', 'null', '01a2cfc16e0539bc0cac276ecf1d8a03', 1700006460, '01a2cfc16c101b12c310047ec3d2de0e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b6a2c28b9cad27e51216be0/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "until": 1700013600, "since": 1700006400}', '01a2cfc16dfe119e8d57e7886c26d9c1', 3276806400, '01a2cfc16b6a2c28b9cad27e51216be0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b6a2c28b9cad27e51216be0/attempt-2-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc16dfec5a08d0ee586adf829cd', 3276806400, '01a2cfc16b6a2c28b9cad27e51216be0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b6a2c28b9cad27e51216be0/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2cfc16dfea2698d7b2e8da6160a54', 3276806400, '01a2cfc16b6a2c28b9cad27e51216be0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16bbc834e3c6ce789d57af3c9/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "until": 1700013600, "since": 1700006400}', '01a2cfc16e0c145d23885f14bcae8bc2', 3276806400, '01a2cfc16bbc834e3c6ce789d57af3c9');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16bbc834e3c6ce789d57af3c9/attempt-3-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc16e0c1dc5b1ce3e7baa658366', 3276806400, '01a2cfc16bbc834e3c6ce789d57af3c9');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16bbc834e3c6ce789d57af3c9/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2cfc16e0c47add70052ede18567e3', 3276806400, '01a2cfc16bbc834e3c6ce789d57af3c9');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16c101b12c310047ec3d2de0e/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "until": 1700013600, "since": 1700006400}', '01a2cfc16e0416ab655b93cf61d53211', 3276806400, '01a2cfc16c101b12c310047ec3d2de0e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16c101b12c310047ec3d2de0e/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc16e05ec188783e62fb0b419e2', 3276806400, '01a2cfc16c101b12c310047ec3d2de0e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16c101b12c310047ec3d2de0e/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2cfc16e05e748e3cfc0448605e2f1', 3276806400, '01a2cfc16c101b12c310047ec3d2de0e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16cfe043ce7cefde0e0c302c2/attempt-6-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc16e8c6257f734e48182304fcc', 3276806400, '01a2cfc16cfe043ce7cefde0e0c302c2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d21b2779f597cd715ab2389/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc16e6b31ba25b65ecb7e5d8b90', 3276806400, '01a2cfc16d21b2779f597cd715ab2389');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d7272419a030cbfee104a6c/attempt-8-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc16e64cbf2aba14debbed8f537', 3276806400, '01a2cfc16d7272419a030cbfee104a6c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d7272419a030cbfee104a6c/cf38d95c9c6b1d9d5125c04d41a54df5.waited', '{"v": 2, "name": "amount", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "had_value": true, "fits": false}', '01a2cfc171011217e88daf5b7cff9dbf', 3276806400, '01a2cfc16d7272419a030cbfee104a6c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16cfe043ce7cefde0e0c302c2/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "had_value": true, "fits": true}', '01a2cfc1885a7be83fdb9af145234e5b', 3276806400, '01a2cfc16cfe043ce7cefde0e0c302c2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16cfe043ce7cefde0e0c302c2/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "until"]], "signals": [], "children": {}, "version": "3f4e8461fd48c092"}', '01a2cfc1885a744649cd0b3eb64178a1', 3276806400, '01a2cfc16cfe043ce7cefde0e0c302c2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d21b2779f597cd715ab2389/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "had_value": true, "fits": true}', '01a2cfc188ba1c6a31e6b02df8099158', 3276806400, '01a2cfc16d21b2779f597cd715ab2389');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d21b2779f597cd715ab2389/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "until"]], "signals": [], "children": {}, "version": "3f4e8461fd48c092"}', '01a2cfc188bb4f4d73075475449630f0', 3276806400, '01a2cfc16d21b2779f597cd715ab2389');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/sets-0', '{"words": [7, 3, 1, 4, 5, 2, 6, 0]}', '01a2cfc16ff5adfed3489cd6f5a2927e', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/5feceb66ffc86f38d952786c6d696c79.value', '{"v": 2, "name": "0", "kind": "step", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3353374858801382}, "value": "äpfel0:old"}', '01a2cfc17095331126fdd186e1fcaef8', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc16da307e740dc7659d3000000/outcome', '{"task":"ship","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22862:c7411154"],"result":"ship:old"}', '01a2cfc16da307e740dc7659d3000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-54bfa4373eaf956917d71576ed0514b8/process-01a2cfc16b16694a2ca77d9bbb223458@0/01a2cfc16d7272419a030cbfee104a6c', 'null', '01a2cfc171020052b9a0a47d86784ca3', 1700006460, '01a2cfc16d7272419a030cbfee104a6c');
INSERT INTO alkstore.__alkstore_records VALUES ('held/54bfa4373eaf956917d71576ed0514b8/01a2cfc16d7272419a030cbfee104a6c', 'null', '01a2cfc16d7272419a030cbfee104a6c', 1700006401, '01a2cfc16d7272419a030cbfee104a6c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d7272419a030cbfee104a6c/cf38d95c9c6b1d9d5125c04d41a54df5.rejected', '{"name": "amount", "kind": "wait_for", "at": 1700006400, "wall": 1798781890.5829003, "dead": false, "value": "t\u00ebn"}', '01a2cfc171020c88fd1388b80d5ea8c3', 3276806400, '01a2cfc16d7272419a030cbfee104a6c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d7272419a030cbfee104a6c/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "amount"]], "signals": ["amount"], "children": {}, "version": "3f4e8461fd48c092", "retries": 0, "holder": "process-01a2cfc16b16694a2ca77d9bbb223458@0", "held": {"reason": "signal ''amount'': value is the str ''t\u00ebn'', expected an int; send the signal again with a valid value, or correct the type of wait_for ''amount''", "ends_with_deploy": true}}', '01a2cfc17102d9f082dcf915a3e18a11', 3276806400, '01a2cfc16d7272419a030cbfee104a6c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-6', '{"words 2813158901024895 7": [16, 17, 6, 14, 8, 3, 11, 12, 13, 5, 10, 1, 2, 4, 9, 18, 15, 0, 7]}', '01a2cfc171e56b4bc6c8af37c62799ab', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/4a44dc15364204a80fe80e9039455cc1.value', '{"v": 2, "name": "10", "kind": "step", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "9:old"}', '01a2cfc17225829b138278299ca658f0', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-8', '{"words 2560994003992345 9": [6, 14, 8, 3, 11, 12, 13, 5, 10, 1, 2, 4, 9, 16, 15, 0, 7]}', '01a2cfc1722d360a37b5f27382aa3fcc', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-10', '{"words 2322760873829902 11": [7, 3, 10, 11, 12, 5, 9, 1, 2, 4, 8, 14, 13, 0, 6]}', '01a2cfc1729339960568a4732f89f3f6', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/attempt-1-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc172ca9baec214f7f69501bd61', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/e61a3d78c65133c7260c43e719d97c46/4f4ff5bde3fbea70/01a2cfc16b3c55b04f92b1da1d6a3d2b', 'null', '01a2cfc17429f5903bd001acd25bae95', 1700006460, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2cfc17429f1a8344c77b478773829', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/97f9e114074a5f080e12625ef05f49c4.value', '{"v": 2, "name": "use 9", "kind": "step", "n": 10, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "28de9bd37695d525", "value": "use:old"}', '01a2cfc16ff01cb3fd2a4a36564b0e18', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-0', '{"words": [7, 3, 1, 4, 5, 2, 6, 0]}', '01a2cfc16ff39822ff7f7c149e48dcbd', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/af6415551690559ff0d111283879b38c.value', '{"v": 2, "name": "use 10", "kind": "step", "n": 11, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "5e24f74813fce2be", "value": "use:old"}', '01a2cfc1701600a17e5683ffce54f574', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-1', '{"words 3513471943422157 2": [19, 20, 4, 8, 7, 21, 22, 9, 17, 11, 3, 14, 15, 16, 6, 13, 1, 2, 5, 12, 23, 18, 0, 10]}', '01a2cfc1702987d6277b95b465bdde8c', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/6b86b273ff34fce19d6b804eff5a3f57.value', '{"v": 2, "name": "1", "kind": "step", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "äpfel1:old"}', '01a2cfc170a90a8ded34bde7ed2cfe4c', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/d4735e3a265e16eee03f59718b9b5d03.value', '{"v": 2, "name": "2", "kind": "step", "n": 5, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "90:old"}', '01a2cfc170ba023558e2cc0c19c91a4b', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-4', '{"words 3013033127093797 5": [7, 6, 18, 19, 8, 16, 10, 3, 13, 14, 15, 5, 12, 1, 2, 4, 11, 20, 17, 0, 9]}', '01a2cfc171038f163ca5126ae1bf632b', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/d4735e3a265e16eee03f59718b9b5d03.value', '{"v": 2, "name": "2", "kind": "step", "n": 5, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3013033127093797}, "value": "90:old"}', '01a2cfc1711f9d1f51d4bd4fc7955c8a', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/599c4643aacf6ea004f1705b82886c50.value', '{"v": 2, "name": "grown", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "use:old"}', '01a2cfc17044da4735bbed2133f6e7ba', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/599c4643aacf6ea004f1705b82886c50.value', '{"v": 2, "name": "grown", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "use:old"}', '01a2cfc170608ca8658d5dfed21f2828', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/5feceb66ffc86f38d952786c6d696c79.value', '{"v": 2, "name": "0", "kind": "step", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "äpfel0:old"}', '01a2cfc17078ecb37706479089c9da57', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/4e07408562bedb8b60ce05c1decfe3ad.value', '{"v": 2, "name": "3", "kind": "step", "n": 6, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "Zebra1:old"}', '01a2cfc170c6cf7834079d436546ce99', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/4e07408562bedb8b60ce05c1decfe3ad.value', '{"v": 2, "name": "3", "kind": "step", "n": 6, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 2939017240659029}, "value": "Zebra1:old"}', '01a2cfc171d80c0ab12cad2ef2621ea3', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 1018426779674663}, "value": "use:old"}', '01a2cfc1701cb5d61e5a3c64eff277b4', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/ce922519a3c3ecaf9b0986c2449c7680.value', '{"v": 2, "name": "transaction", "kind": "transaction", "n": 12, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "0059a1aff994f842", "value": "transaction:old"}', '01a2cfc170b4748f3d73ca2cd241cf96', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/e7f6c011776e8db7cd330b54174fd76f.value', '{"v": 2, "name": "6", "kind": "step", "n": 9, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "ключ0:old"}', '01a2cfc171add5df033e4d6cf4b72ecf', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16c7998dea51f45a69a7a9f43/e5d5b971139eefeb36d6edb9938fa246.value', '{"v": 2, "name": "ship", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "599a588bf2480265", "base": "01a2cfc16da307e740dc7659d3", "at": [1700006400.0, 1798781890.709337], "tasks": [["ship", 1]], "failed": {}, "value": ["ship:old"]}', '01a2cfc172a627ca121d89c8e8f9c81b', 3276806400, '01a2cfc16c7998dea51f45a69a7a9f43');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-12', '{"words 2065983575848408 13": [8, 9, 10, 4, 7, 1, 2, 3, 6, 12, 11, 0, 5]}', '01a2cfc172ea86ca0601e9c01d3fffac', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('code/f74b33da3ddc9eb8f55651da1b7794cb/0dd6d4a438584801/01a2cfc16ebef0e0b83dcce780daa73e', 'null', '01a2cfc1733b674201604e8ae059581b', 1700006460, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 15, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 1836052970810693}, "until": 1700013600, "since": 1700006400}', '01a2cfc1733b4fe7db42f8866a8d82f0', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/attempt-12-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc1733dfde00fb2a591a30a3ffc', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "0dd6d4a438584801"}', '01a2cfc1733b6de66219159b8b1304ed', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/e5d5b971139eefeb36d6edb9938fa246.value', '{"v": 2, "name": "ship", "kind": "call", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "cf141183acfdb689", "base": "01a2cfc171c1beffe5915f781a", "at": [1700006400.0, 1798781891.315552], "tasks": [["ship", 1]], "failed": {}, "value": ["ship:old"]}', '01a2cfc173fa34f137001edaf87f1110', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "ledger": [0, 0, 0, 0, 0, 0, 1]}', '01a2cfc1742701a3d9493c54029c4063', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2cfc16b45cc108307318e8e44fc9a', '{"checked": [0, 0, 0, 7, 0, 0, null], "unchecked": [0, 2, 0, 10, 0, 0, null], "changing set": [0, 0, 0, 2, 0, 0, null], "ship": [2, 0, 0, 2, 0, 0, null]}', '01a2cfc18b78646309351a11be37f7db', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006400/01a2cfc16b45cc108307318e8e44fc9a', '{"ship": [0.0, 0.0, [[0, 2]]], "unchecked": [0.0, 0.0, [[0, 2]]]}', '01a2cfc18b7898f5737bfcfc799e3e34', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 1018426779674663}, "value": "use:old"}', '01a2cfc17025da48f38d02151b56ffd7', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/sets-1', '{"words 3513471943422157 2": [19, 20, 4, 8, 7, 21, 22, 9, 17, 11, 3, 14, 15, 16, 6, 13, 1, 2, 5, 12, 23, 18, 0, 10]}', '01a2cfc17031c857c28cd68d8c241ffa', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-2', '{"words 3353374858801382 3": [19, 4, 8, 7, 20, 21, 9, 17, 11, 3, 14, 15, 16, 6, 13, 1, 2, 5, 12, 22, 18, 0, 10]}', '01a2cfc17065c842e09aa6e2c09f8f9b', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/ef2d127de37b942baad06145e54b0c61.value', '{"v": 2, "name": "5", "kind": "step", "n": 8, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "ключ:old"}', '01a2cfc17130008b341d8d410af44055', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-5', '{"words 2939017240659029 6": [6, 17, 18, 7, 15, 9, 3, 12, 13, 14, 5, 11, 1, 2, 4, 10, 19, 16, 0, 8]}', '01a2cfc1719d25b807c58b4d96536f29', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/e5d5b971139eefeb36d6edb9938fa246.children', '{"v": 2, "name": "ship", "kind": "call", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "call": "cf141183acfdb689", "outline": "95bee14f8ef235df 11315ece42", "base": "01a2cfc171c1beffe5915f781a", "count": 1, "tasks": [["ship", 1]]}', '01a2cfc171c133a2413dd7ac79803a1d', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-11', '{"words 2317030387152986 12": [3, 9, 10, 11, 5, 8, 1, 2, 4, 7, 13, 12, 0, 6]}', '01a2cfc172cbde0b8863f0ddb0bbbe22', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16c7998dea51f45a69a7a9f43/attempt-5-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc16fcc9dd14828f7812e4cfe32', 3276806400, '01a2cfc16c7998dea51f45a69a7a9f43');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16dd92f7f24cd24fbb8548003/attempt-9-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc16f79c9f8ced1fba3b22b1138', 3276806400, '01a2cfc16dd92f7f24cd24fbb8548003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16dd92f7f24cd24fbb8548003/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:22862:c7411154"}', '01a2cfc16f78db6d68d58a7bd2574007', 3276806400, '01a2cfc16dd92f7f24cd24fbb8548003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16dd92f7f24cd24fbb8548003/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "3f4e8461fd48c092"}', '01a2cfc16f79f077ce6173f19dd8b2a3', 3276806400, '01a2cfc16dd92f7f24cd24fbb8548003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e2283091c8fbde2b70a5cd8/attempt-10-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc16f9b6c4960c0f464f16fe252', 3276806400, '01a2cfc16e2283091c8fbde2b70a5cd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e2283091c8fbde2b70a5cd8/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:22862:c7411154"}', '01a2cfc16f9a403060d40516ae5b110a', 3276806400, '01a2cfc16e2283091c8fbde2b70a5cd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e2283091c8fbde2b70a5cd8/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "3f4e8461fd48c092"}', '01a2cfc16f9b2a14a6af37287303d46d', 3276806400, '01a2cfc16e2283091c8fbde2b70a5cd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-3', '{"words 3215302381133780 4": [4, 8, 7, 19, 20, 9, 17, 11, 3, 14, 15, 16, 6, 13, 1, 2, 5, 12, 21, 18, 0, 10]}', '01a2cfc170b376fe7740724bec416c75', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/6b86b273ff34fce19d6b804eff5a3f57.value', '{"v": 2, "name": "1", "kind": "step", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3215302381133780}, "value": "äpfel1:old"}', '01a2cfc170c6ab7fceaea76c6d4d9799', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/7902699be42c8a8e46fbbb4501726517.value', '{"v": 2, "name": "7", "kind": "step", "n": 10, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "a_b:old"}', '01a2cfc171dad94801f867d40323411f', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/2c624232cdd221771294dfbb310aca00.value', '{"v": 2, "name": "8", "kind": "step", "n": 11, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "pear1:old"}', '01a2cfc171f1b263675231e3d4963539', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-7', '{"words 2758603534448361 8": [16, 6, 14, 8, 3, 11, 12, 13, 5, 10, 1, 2, 4, 9, 17, 15, 0, 7]}', '01a2cfc17200d005fb3ed5d58e2fb610', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/ef2d127de37b942baad06145e54b0c61.value', '{"v": 2, "name": "5", "kind": "step", "n": 8, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 2758603534448361}, "value": "ключ:old"}', '01a2cfc172241ed61ca4872f7c9bfa13', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/4fc82b26aecb47d2868c4efbe3581732.value', '{"v": 2, "name": "11", "kind": "step", "n": 14, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "fig1:old"}', '01a2cfc1722e670b9ec30d23e32569df', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('code/f74b33da3ddc9eb8f55651da1b7794cb/0dd6d4a438584801/01a2cfc16e9c65016e2295afdefdc862', 'null', '01a2cfc17258b44417b26ad0ae250e59', 1700006460, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 15, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "until": 1700013600, "since": 1700006400}', '01a2cfc17258524070a057a94e43e0cb', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/attempt-11-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22862:c7411154", "error": null}', '01a2cfc17258e8e5804b0339890be7f9', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "0dd6d4a438584801"}', '01a2cfc172586fe5f71a34f5ef301c3b', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16c7998dea51f45a69a7a9f43/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "4f4ff5bde3fbea70"}', '01a2cfc172dd9c01adb8ddb3fa1efd37', 3276806400, '01a2cfc16c7998dea51f45a69a7a9f43');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/4b227777d4dd1fc61c6f884f48641d02.value', '{"v": 2, "name": "4", "kind": "step", "n": 7, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "Zebra0:old"}', '01a2cfc171100a6a7757e50af35f71e4', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/4b227777d4dd1fc61c6f884f48641d02.value', '{"v": 2, "name": "4", "kind": "step", "n": 7, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 2813158901024895}, "value": "Zebra0:old"}', '01a2cfc171f1085058c245dbf71eb7d3', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e9c65016e2295afdefdc862/19581e27de7ced00ff1ce50b2047e7a5.value', '{"v": 2, "name": "9", "kind": "step", "n": 12, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 3513471943422157}, "value": "a_b1:old"}', '01a2cfc17201176f1a2378ce603d68a9', 3276806400, '01a2cfc16e9c65016e2295afdefdc862');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/e7f6c011776e8db7cd330b54174fd76f.value', '{"v": 2, "name": "6", "kind": "step", "n": 9, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 2560994003992345}, "value": "ключ0:old"}', '01a2cfc1723f36d502609423c1c70d4a', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-9', '{"words 2434270345194265 10": [13, 7, 3, 10, 11, 12, 5, 9, 1, 2, 4, 8, 15, 14, 0, 6]}', '01a2cfc17259162bdcd693e41d7e6d8b', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/7902699be42c8a8e46fbbb4501726517.value', '{"v": 2, "name": "7", "kind": "step", "n": 10, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 2434270345194265}, "value": "a_b:old"}', '01a2cfc1727426b9c4744aa324eccd33', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/2c624232cdd221771294dfbb310aca00.value', '{"v": 2, "name": "8", "kind": "step", "n": 11, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 2322760873829902}, "value": "pear1:old"}', '01a2cfc172b28003755b44e4a1ec4d06', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/19581e27de7ced00ff1ce50b2047e7a5.value', '{"v": 2, "name": "9", "kind": "step", "n": 12, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 2317030387152986}, "value": "a_b1:old"}', '01a2cfc172dd176da0d5eeac7f36d75e', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc171c1beffe5915f781a000000/outcome', '{"task":"ship","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22862:c7411154"],"result":"ship:old"}', '01a2cfc171c1beffe5915f781a000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2cfc173a1336400d5afd7592e903a', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16c7998dea51f45a69a7a9f43/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "until": 1700013600, "since": 1700006400}', '01a2cfc172dc7d32093a6c1a4e601a18', 3276806400, '01a2cfc16c7998dea51f45a69a7a9f43');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/4a44dc15364204a80fe80e9039455cc1.value', '{"v": 2, "name": "10", "kind": "step", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 2065983575848408}, "value": "9:old"}', '01a2cfc172fa46500b290b04f817ae4e', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/sets-13', '{"words 1836052970810693 14": [8, 9, 4, 7, 1, 2, 3, 6, 11, 10, 0, 5]}', '01a2cfc173142aa8de16f52c3280d8e0', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16ebef0e0b83dcce780daa73e/4fc82b26aecb47d2868c4efbe3581732.value', '{"v": 2, "name": "11", "kind": "step", "n": 14, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "sets": {"words": 1836052970810693}, "value": "fig1:old"}', '01a2cfc1732431fe98d85978889dcb88', 3276806400, '01a2cfc16ebef0e0b83dcce780daa73e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16b3c55b04f92b1da1d6a3d2b/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 14, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "until": 1700013600, "since": 1700006400}', '01a2cfc174285ef1831331901246c79d', 3276806400, '01a2cfc16b3c55b04f92b1da1d6a3d2b');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2cfc1744bdc74f5e95edade745fed', 1700006440, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2cfc17d21740391bfb5b287b06081', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16cfe043ce7cefde0e0c302c2/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798781896.63487, "dead": false, "value": "öld"}', '01a2cfc187a4d0b26ddb29f746e08fb6', 1700006460, '01a2cfc16cfe043ce7cefde0e0c302c2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d21b2779f597cd715ab2389/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798781896.6520283, "dead": false, "value": "öld"}', '01a2cfc187c005a7dcc04cc422cdda51', 1700006460, '01a2cfc16d21b2779f597cd715ab2389');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d7272419a030cbfee104a6c/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798781896.677115, "dead": false, "value": "öld"}', '01a2cfc187d19a6da907c16c38eacd7d', 1700006460, '01a2cfc16d7272419a030cbfee104a6c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16dd92f7f24cd24fbb8548003/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798781896.7015133, "dead": false, "value": "öld"}', '01a2cfc187ec22277a66c2a11274164e', 1700006460, '01a2cfc16dd92f7f24cd24fbb8548003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e2283091c8fbde2b70a5cd8/d041924c15885af6d06530a425c6dbff.signal', '{"name": "signal", "kind": "wait_for", "at": 1700006400, "wall": 1798781896.72019, "dead": false, "value": "öld"}', '01a2cfc188008919bb70af951a5999ac', 1700006460, '01a2cfc16e2283091c8fbde2b70a5cd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16cfe043ce7cefde0e0c302c2/2e3200de84b9cada83900111ef25b8bf.until', '{"v": 2, "name": "until", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "until": 1700013600, "since": 1700006400}', '01a2cfc1885aaf39fea3498e46018a1b', 3276806400, '01a2cfc16cfe043ce7cefde0e0c302c2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16cfe043ce7cefde0e0c302c2/mismatches', '{"use": "its arguments differ from those of an earlier run, so its saved value may belong to other work"}', '01a2cfc188599208f5ec5ab1ab98ff1c', 3276806400, '01a2cfc16cfe043ce7cefde0e0c302c2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16d21b2779f597cd715ab2389/2e3200de84b9cada83900111ef25b8bf.until', '{"v": 2, "name": "until", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22862:c7411154", "until": 1700013600, "since": 1700006400}', '01a2cfc188ba25180b64277b38664500', 3276806400, '01a2cfc16d21b2779f597cd715ab2389');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc16dd92f7f24cd24fbb8548003/error/replay-1', '{"attempt": 1, "at": 1798781896.9079216, "error": "RuntimeError: b\u00e4d deploy", "traceback": "Traceback (most recent call last):\n  File \"sample_replays.py\", line 78, in _unchecked\n    raise RuntimeError(\"b\u00e4d deploy\")\nRuntimeError: b\u00e4d deploy\n"}', '01a2cfc188cb21c9e2a4748eeadf3da4', 3276806400, '01a2cfc16dd92f7f24cd24fbb8548003');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc16e2283091c8fbde2b70a5cd8/error/replay-1', '{"attempt": 1, "at": 1798781896.9221196, "error": "RuntimeError: b\u00e4d deploy", "traceback": "Traceback (most recent call last):\n  File \"sample_replays.py\", line 78, in _unchecked\n    raise RuntimeError(\"b\u00e4d deploy\")\nRuntimeError: b\u00e4d deploy\n"}', '01a2cfc188da589e02430fa8ed6cc9f2', 3276806400, '01a2cfc16e2283091c8fbde2b70a5cd8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16dd92f7f24cd24fbb8548003/failed-replays', '1', '01a2cfc188ccef58ac8f5a424cb35baa', 3276806400, '01a2cfc16dd92f7f24cd24fbb8548003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc16e2283091c8fbde2b70a5cd8/failed-replays', '1', '01a2cfc188daa5aa02d4420936f9187d', 3276806400, '01a2cfc16e2283091c8fbde2b70a5cd8');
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
