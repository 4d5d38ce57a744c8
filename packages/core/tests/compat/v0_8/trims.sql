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
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'new', 0);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'behind', 1);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'level', 3);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'skipped', 5);
INSERT INTO alkstore.__alkstore_events VALUES (4, 'örders', NULL, '\x33', NULL, 1700006400);
INSERT INTO alkstore.__alkstore_events VALUES (5, 'örders', NULL, '\x34', NULL, 1700006400);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2d720cba11f67ba329b2558dd9e5d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d720cba1954c1e45f4851e8c75b1', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/trimmed/e261564bc8a6febddb0a0e4b342a6707/11507a0e2f5e69d5dfa40a62a1bd7b6e', '3', '01a2d720cb92b07807ccaccde7399522', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/trimmed/e261564bc8a6febddb0a0e4b342a6707/389595a44dc9dce7dee673f243e80524', '3', '01a2d720cb92859634b00447bd58e270', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/trimmed/e261564bc8a6febddb0a0e4b342a6707/b1b886ce5f5750a00ae3dd003702a16e', '3', '01a2d720cb926cdeb6cb1563355bbb3c', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2d720cba1c06f4015decf21437a86', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d720cba1f43132a0acd771d42d04', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d720cba1130dc2fec923deafeb37', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d720cba1f666d04af3565e18307c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d720cba18032afe56d734a01711e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2d720cba18e12b143c1d647e10f47', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2d720cbb34217075f77d4fd0ce663', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2d720cbc6a580d158ae7ac5139848', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2d720cbc669c9bc25898dd70cfe3f', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2d720cbd8b909fd094fb0e22eccd3', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/missed/e261564bc8a6febddb0a0e4b342a6707/389595a44dc9dce7dee673f243e80524', '3', '01a2d720cbe35c83e0ad0bdc14ed91dd', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2d720c434021cccd454f6488fa855', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720c43ad6cf254f06ae5a2bdbe2', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720c43a5f3974c2f23e0e1e745a', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720c43bccc1873e0e14d4ce9117', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720c43bc46feb76f8cbac3a8b54', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720c43b3e8c33d7a7d59ce6261d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720c43b14b502c7e45c30dd10e6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720c43b4418a10b2d546eeb862c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d720c43b1faab5c1b871be821414', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/ce441df3d3b7c0cbf7aaccf7483666a0', '0', '01a2d720c45b700ca07da7ab42a988d6', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/ce441df3d3b7c0cbf7aaccf7483666a0', '0', '01a2d720c43d341a7a2910fa6cef99fb', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/11507a0e2f5e69d5dfa40a62a1bd7b6e', '{"state": "running", "worker": "host:9759:e594e491", "token": 1, "started_at": 1700006400, "advanced_at": null, "failure": null, "pause": null}', '01a2d720c49f64ffa9aaec25c717d234', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2d720cbc66cb3962f9080b2abef18', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2d720cbc55e7e4befeee473a5d7c9', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2d720cbc6ef2db34a545973205424', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2d720cbc6d8071cb0cedbaa1fa335', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2d720cbc5f1763bbb7f9380871f61', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/389595a44dc9dce7dee673f243e80524', '{"state": "running", "worker": "host:9759:f0d99209", "token": 2, "started_at": 1700006400, "advanced_at": 1700006400, "failure": null, "pause": null}', '01a2d720d37adc58b7bd844804f92e6c', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2d720cbc647418daf611bfe0a326b', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2d720c3a98e60f8e605c65e4c85a9', '{"host": "host", "pid": 9759, "queues": [["alert", "host:9759:3587b536", 50, 0, false], ["alert", "host:9759:8bd33896", 50, 0, false], ["blocking flow", "host:9759:3587b536", 50, 0, false], ["blocking flow", "host:9759:8bd33896", 50, 0, false], ["flow", "host:9759:3587b536", 50, 0, false], ["flow", "host:9759:8bd33896", 50, 0, false], ["fragile", "host:9759:3587b536", 50, 0, false], ["fragile", "host:9759:8bd33896", 50, 0, false], ["letter@mail", "host:9759:3587b536", 1, 0, false], ["letter@mail", "host:9759:8bd33896", 1, 0, false], ["parcel@mail", "host:9759:3587b536", 1, 0, false], ["parcel@mail", "host:9759:8bd33896", 1, 0, false], ["plain", "host:9759:3587b536", 50, 0, false], ["plain", "host:9759:8bd33896", 50, 0, false], ["tick", "host:9759:3587b536", 50, 0, false], ["tick", "host:9759:8bd33896", 50, 0, false]], "tasks": [], "loops": [{"id": "host:9759:3587b536", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}, {"id": "host:9759:8bd33896", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["4db2c08c9c804175", "67204c62518c698c", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95"], "jobs": [], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006400, "seen_at": 1700006400}', '01a2d720cbd15d18303a54dfb58f2ef7', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_sequences VALUES ('lock', 2);
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 5, true);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 1, false);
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
