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
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (4, 'pay', '\x7b226c6162656c223a226661696c6564222c22706c616e223a226661696c227d', '{"alkstore-ref":"01a2f4cdaad86fab809ecd13a6246259"}', 'dead', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:7887:c37cfffb', 1700006400, 1700013600, 'déclined', 1700006400, NULL, 1, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'pay', '\x7b226c6162656c223a226b696c6c6564222c22706c616e223a2268616e67227d', '{"alkstore-ref":"01a2f4cdaa8960886b92ba1633ea31ca"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:7887:c37cfffb', 1700006400, 1700013600, NULL, 755, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'pay', '\x7b226c6162656c223a2263616e63656c6c6564222c22706c616e223a2268616e67227d', '{"alkstore-ref":"01a2f4cdaa9edb633881a24683a2060d"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:7887:c37cfffb', 1700006400, 1700013600, NULL, 757, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'order', '\x7b7d', '{"alkstore-ref":"01a2f4cdab0d30ca9657cee6ea5f8774"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 768, 'children', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'pay', '\x7b226c6162656c223a226368696c64222c22706c616e223a2268616e67227d', '{"alkstore-ref":"01a2f4cdabd1af2626c0d284f3000000","alkstore-parent":"01a2f4cdab0d30ca9657cee6ea5f8774"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:7887:c37cfffb', 1700006400, 1700013600, NULL, 780, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'pay', '\x7b226c6162656c223a22726564726976656e20616e64206b696c6c6564222c22706c616e223a226661696c2068616e67227d', '{"alkstore-ref":"01a2f4cdaae9933fdf9b357f15daf5ab"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:7887:c37cfffb', 1700006400, 1700013600, NULL, 788, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (13, 'pay', '\x7b226c6162656c223a22636c61696d6564222c22706c616e223a22227d', '{"alkstore-ref":"01a2f4cdb4cdf113877ea954f33ba1ee"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'killed before the start', 1700006400, 1700013600, NULL, 794, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'pay', '\x7b226c6162656c223a22696e746572727570746564222c22706c616e223a2268616e67227d', '{"alkstore-ref":"01a2f4cdb4df318a3440e8e2a790caa1"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 805, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (15, 'pay', '\x7b226c6162656c223a2277616974696e67222c22706c616e223a22227d', '{"alkstore-ref":"01a2f4cdb5b76fd420ed52336b02e8d7"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 809, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (16, 'pay', '\x7b226c6162656c223a22726564726976656e222c22706c616e223a226661696c227d', '{"alkstore-ref":"01a2f4cdaadf279f4346bae2aafa0df1"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 810, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2f4cdaadb72e932479c112495de2e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadc4ffe3ad07b273367f8b6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadcc9cc6767d2aa1213af14', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadc9747a31a755714012813', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadc3bdcb10ae43715ba4882', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadc98116b3ed964934772af', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/order', '{"task": "order", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadc3a64bdb5f49d8efa7464', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadc876082c7196bc5f1f617', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/pay', '{"task": "pay", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadc13a3a0697ccfeb3fab55', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadc4134f0afc65702a4abf1', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2f4cdaadcc453c8cfa549ba9c21c7', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2f4cdaa90011c7f1edc247ef97b58', '{"host": "host", "pid": 7887, "queues": [["alert", "host:7887:c37cfffb", 50, 0, false], ["blocking flow", "host:7887:c37cfffb", 50, 0, false], ["flow", "host:7887:c37cfffb", 50, 0, false], ["fragile", "host:7887:c37cfffb", 50, 0, false], ["letter@mail", "host:7887:c37cfffb", 1, 0, false], ["order", "host:7887:c37cfffb", 50, 0, false], ["parcel@mail", "host:7887:c37cfffb", 1, 0, false], ["pay", "host:7887:c37cfffb", 50, 4, false], ["plain", "host:7887:c37cfffb", 50, 0, false], ["tick", "host:7887:c37cfffb", 50, 0, false]], "tasks": [], "loops": [{"id": "host:7887:c37cfffb", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "pay": null, "order": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["4db2c08c9c804175", "67204c62518c698c", "b55b73f659ab5b05", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95", "e4032b3492b46f18", "process-01a2f4cdaa883d05cce59d3539389e05"], "jobs": [["pay", 1, 1, 1700006400], ["pay", 2, 1, 1700006400], ["pay", 11, 1, 1700006400], ["pay", 12, 1, 1700006400]], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006400, "seen_at": 1700006400, "succeeded": 4, "failed": 3, "last_failure": [1700006400, "job/01a2f4cdaae9933fdf9b357f15daf5ab/error/1"]}', '01a2f4cdb2abbd1813930547040f3b98', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2f4cdb4ea27e315af1805c888c923', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2f4cdb4eab8f0eb1a993d4c54b2fb', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2f4cdb4ea68f50d7c8cdc858ea811', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2f4cdb4ea8e189bd60a5384be893b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2f4cdb4eaf32ab72c47e5ebb82806', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/7010d1955f7b1bec52e72eda63703b36', '0', '01a2f4cdab14d5d147e86b7f71f6b62d', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/7010d1955f7b1bec52e72eda63703b36', '0', '01a2f4cdab13ee04aca99d2e062f4f1d', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('begun/01a2f4cdaa8960886b92ba1633ea31ca/1', 'null', '01a2f4cdab5af1450e9a9771e40ce40c', 1700092800, '01a2f4cdaa8960886b92ba1633ea31ca');
INSERT INTO alkstore.__alkstore_records VALUES ('begun/01a2f4cdaa9edb633881a24683a2060d/2', 'null', '01a2f4cdab5ab2c0f0d23b1fcaa717b8', 1700092800, '01a2f4cdaa9edb633881a24683a2060d');
INSERT INTO alkstore.__alkstore_records VALUES ('begun/01a2f4cdaac1134063e251a444b691d6/3', 'null', '01a2f4cdab5aa242be372253b775f5c1', 1700092800, '01a2f4cdaac1134063e251a444b691d6');
INSERT INTO alkstore.__alkstore_records VALUES ('begun/01a2f4cdaadf279f4346bae2aafa0df1/5', 'null', '01a2f4cdab5aa141059f75b0ec46a4bb', 1700092800, '01a2f4cdaadf279f4346bae2aafa0df1');
INSERT INTO alkstore.__alkstore_records VALUES ('begun/01a2f4cdaad86fab809ecd13a6246259/4', 'null', '01a2f4cdab5a9940c746226c392654b6', 1700092800, '01a2f4cdaad86fab809ecd13a6246259');
INSERT INTO alkstore.__alkstore_records VALUES ('begun/01a2f4cdaae9933fdf9b357f15daf5ab/6', 'null', '01a2f4cdab5a4ab1fa29ba905767f975', 1700092800, '01a2f4cdaae9933fdf9b357f15daf5ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2f4cdab0d30ca9657cee6ea5f8774/9350872d712a127c494d7dc35e46b0bc.children', '{"v": 2, "name": "pay", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:7887:c37cfffb", "call": "747d10c515287a6f", "base": "01a2f4cdabd1af2626c0d284f3", "count": 1, "tasks": [["pay", 1]]}', '01a2f4cdabd1b93b529c7f551667ae67', 3276806400, '01a2f4cdab0d30ca9657cee6ea5f8774');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2f4cdaad86fab809ecd13a6246259/4', 'null', '01a2f4cdab949dd077d02b3d81897706', 1700010000, '01a2f4cdaad86fab809ecd13a6246259');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2f4cdaadf279f4346bae2aafa0df1/5', 'null', '01a2f4cdab92bc31f0553f42c284b659', 1700010000, '01a2f4cdaadf279f4346bae2aafa0df1');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2f4cdaae9933fdf9b357f15daf5ab/6', 'null', '01a2f4cdab952f3d6a6c2c34968a45c0', 1700010000, '01a2f4cdaae9933fdf9b357f15daf5ab');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2f4cdaac1134063e251a444b691d6/outcome', '{"task":"pay","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:7887:c37cfffb"],"result":"old"}', '01a2f4cdaac1134063e251a444b691d6', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2f4cdaad86fab809ecd13a6246259/error/1', '{"attempt": 1, "at": 1799403449.236353, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_starts.py\", line 28, in _pay\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2f4cdab94f07e9ff9184d04b187cf', 3276806400, '01a2f4cdaad86fab809ecd13a6246259');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2f4cdaadf279f4346bae2aafa0df1/error/1', '{"attempt": 1, "at": 1799403449.2344708, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_starts.py\", line 28, in _pay\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2f4cdab922a81d24a07d40679ae10', 3276806400, '01a2f4cdaadf279f4346bae2aafa0df1');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2f4cdaae9933fdf9b357f15daf5ab/error/1', '{"attempt": 1, "at": 1799403449.2372046, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_starts.py\", line 28, in _pay\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2f4cdab956789928ffe3a75217e21', 3276806400, '01a2f4cdaae9933fdf9b357f15daf5ab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2f4cdaad86fab809ecd13a6246259/attempt-4-1', '{"attempt": 1, "state": "dead", "from": 1700006400, "to": 1700006400, "worker": "host:7887:c37cfffb", "error": "Fail: d\u00e9clined"}', '01a2f4cdab947a447df06d9d2adc3d4d', 3276806400, '01a2f4cdaad86fab809ecd13a6246259');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2f4cdb56dac5eed7e118dad43e9b2', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3eeb7e96e59ce40f9cb1a089daba079f', '1700002860', '01a2f4cdb56d9b0241742a0e2f4e4169', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2f4cdb56d1b35f94cc6f86cff1793', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9350872d712a127c494d7dc35e46b0bc', '1700002860', '01a2f4cdb56d1cae466db2d311c8a341', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2f4cdb56d0f6a77bc6b7aeaeab1ff', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2f4cdb56db9c432ca4baa8bbd2fa2', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2f4cdb56dce641a88f3f1ac797823', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2f4cdb56d54e6d4506bbf4cf3ebcf', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2f4cdb56de5a3db22944db107a750', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2f4cdb56d455057626e5d7f1ffc3d', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2f4cdaadf279f4346bae2aafa0df1/attempt-5-1', '{"attempt": 1, "state": "dead", "from": 1700006400, "to": 1700006400, "worker": "host:7887:c37cfffb", "error": "Fail: d\u00e9clined"}', '01a2f4cdab92f03597e31d0348424e89', 3276806400, '01a2f4cdaadf279f4346bae2aafa0df1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2f4cdaae9933fdf9b357f15daf5ab/attempt-6-1', '{"attempt": 1, "state": "dead", "from": 1700006400, "to": 1700006400, "worker": "host:7887:c37cfffb", "error": "Fail: d\u00e9clined"}', '01a2f4cdab9546249955c531647862bf', 3276806400, '01a2f4cdaae9933fdf9b357f15daf5ab');
INSERT INTO alkstore.__alkstore_records VALUES ('code/3eeb7e96e59ce40f9cb1a089daba079f/b55b73f659ab5b05/01a2f4cdab0d30ca9657cee6ea5f8774', 'null', '01a2f4cdac09e5e511d4acec17aa8e4b', 1700006460, '01a2f4cdab0d30ca9657cee6ea5f8774');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2f4cdab0d30ca9657cee6ea5f8774/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:7887:c37cfffb", "error": null}', '01a2f4cdac0a3217a89e3696d5f36180', 3276806400, '01a2f4cdab0d30ca9657cee6ea5f8774');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2f4cdab0d30ca9657cee6ea5f8774/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["call", "pay"]], "signals": [], "children": {"01a2f4cdabd1af2626c0d284f3": 1}, "version": "b55b73f659ab5b05"}', '01a2f4cdac09531115249479605c52bd', 3276806400, '01a2f4cdab0d30ca9657cee6ea5f8774');
INSERT INTO alkstore.__alkstore_records VALUES ('begun/01a2f4cdabd1af2626c0d284f3000000/11', 'null', '01a2f4cdac326ae0cc52f020207aa77a', 1700092800, '01a2f4cdabd1af2626c0d284f3000000');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/active/job/01a2f4cdab0d30ca9657cee6ea5f8774/01a2f4cdabd1af2626c0d284f3', '1', '01a2f4cdabd1af2626c0d284f3', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2f4cdab92dda36c3b240f4ae34757/outcome', '{"task":"alert","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:7887:c37cfffb"],"result":null}', '01a2f4cdab92dda36c3b240f4ae34757', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2f4cdab9405d4526ce3092a6bf20a/outcome', '{"task":"alert","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:7887:c37cfffb"],"result":null}', '01a2f4cdab9405d4526ce3092a6bf20a', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2f4cdab95c1ff113fe3d21991b5c4/outcome', '{"task":"alert","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:7887:c37cfffb"],"result":null}', '01a2f4cdab95c1ff113fe3d21991b5c4', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('begun/01a2f4cdaae9933fdf9b357f15daf5ab/12', 'null', '01a2f4cdac7c694456fbb1819526faf4', 1700092800, '01a2f4cdaae9933fdf9b357f15daf5ab');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2f4cdb29be68777dac9ad62a10901', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2f4cdb2a30b63de640a1a7a893273', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/setbacks/01a2f4cdaa82950d6acec0c2df884bbf', '{"failures": [{"name": "pay", "since": 1700006400, "at": 1700006400, "successes": 1, "is_final": true, "is_expected": false, "pattern": "2f4246c94a30f39a227a4a8170f254c4", "pattern_count": 3, "example": "job/01a2f4cdaae9933fdf9b357f15daf5ab/error/1", "is_deliberate": true, "began": 1700006400, "successes_between": 0, "jobs": 3, "process": "01a2f4cdaa90011c7f1edc247ef97b58", "host": "host", "supervisor": null, "serial": 0, "minutes": [[1700006400, 1, 3, 3, 8]]}], "deaths": [], "snoozes": []}', '01a2f4cdb2ab392442158b56fe7c06ea', 1700013600, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2f4cdaa90011c7f1edc247ef97b58', '{"pay": [1, 3, 3, 8, 0, 0, null], "order": [0, 0, 0, 1, 0, 0, null], "alert": [3, 0, 0, 3, 0, 0, null]}', '01a2f4cdb2abd12760d8542d8bf78885', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006400/01a2f4cdaa90011c7f1edc247ef97b58', '{"pay": [0.0, 0.0, [[0, 4]]], "alert": [0.0, 0.0, [[0, 3]]]}', '01a2f4cdb2abf364bca822a66a15f6f6', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/order', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2f4cdb4eae2cf0b4d6c33e929692a', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2f4cdb4ea15e77061490d8d9d5457', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/pay', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2f4cdb4ea3971817afe237a5c90f6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2f4cdb4ea8246059302ac2a08bdfe', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2f4cdb4ead0fb44df7630be60a9fc', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('begun/01a2f4cdb4df318a3440e8e2a790caa1/14', 'null', '01a2f4cdb5711bb96cdee3503aa861c7', 1700092800, '01a2f4cdb4df318a3440e8e2a790caa1');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2f4cdb4e5e580ab38f584b8fbcda6', '{"pay": [0, 0, 0, 1, 0, 0, null]}', '01a2f4cdb5a9ecb645688a6cd2ff7b54', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('cancel/01a2f4cdaa9edb633881a24683a2060d', 'null', '01a2f4cdb5cb18198fcc817aa1919301', 1700092800, '01a2f4cdaa9edb633881a24683a2060d');
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, false);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 16, true);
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
