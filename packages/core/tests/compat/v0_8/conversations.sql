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
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (6, 'talk', '\x7b226c6162656c223a2264656164222c22706c616e223a2272656365697665207075626c69736820756e646f206661696c2072656365697665227d', '{"alkstore-ref":"01a2d71fcf5b35408a0b156dc4b9870d","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"28a3a5e81d1e89f0efc70b63bf717b92"}', 'dead', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:9384:4aca7c8c', 1700006400, 1700013600, 'TaskFailed: step ''fail'' failed: déclined', 1700006400, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71fcf7409926f9e2f92649e54b9', 13, 'talk', NULL, 'succeeded', '{"label":"left unread","plan":"receive publish"}', '{"trace":"größe"}', 0, 1, 'host:9384:4aca7c8c', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "had_value": true}}, "headers": {"alkstore-key": "9a5a97cc1e1e3d4b85924a40b7f0e256"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71fcfa2f2f40f0f9dda3ee342b2', 21, 'talk', NULL, 'succeeded', '{"label":"inherited clean-up","plan":"first postpone undo | signal"}', '{"trace":"größe"}', 0, 1, 'host:9384:4aca7c8c', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"a7937b64b8caa58f03721bb6bacf5c78.value": {"name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "had_value": true}}, "headers": {"alkstore-key": "81a5ebd6dca28bfed04a167bf71d799b"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71fcf82c4df4be75ed54e6e56cd', 15, 'talk', NULL, 'succeeded', '{"label":"continued","plan":"receive continue | receive continue | receive publish sleep receive receive"}', '{"trace":"größe"}', 0, 1, 'host:9384:4aca7c8c', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "had_value": true}}, "headers": {"alkstore-key": "0dec6069d55174d6223c08b49a7cfc29"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71fcf8e96fdd46e3fd9145efd3e', 16, 'talk', NULL, 'succeeded', '{"label":"waiting successor","plan":"receive publish continue | receive publish"}', '{"trace":"größe"}', 0, 1, 'host:9384:4aca7c8c', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "had_value": true}}, "headers": {"alkstore-key": "07d874ea2c2fc9245ade51ea8047dcb0"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71fcf93cac9ceac1be2bf1d51f6', 17, 'talk', NULL, 'succeeded', '{"label":"new successor","plan":"receive postpone | receive receive"}', '{"trace":"größe"}', 0, 1, 'host:9384:4aca7c8c', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "had_value": true}}, "headers": {"alkstore-key": "eb174439743f597a8d9ac2ab64598f5c"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71fd09e375515449e8a4299bcf7', 27, 'talk', NULL, 'succeeded', '{"label":"continued","plan":" receive continue | receive publish sleep receive receive","inherited":"a"}', '{"trace":"größe"}', 0, 1, 'host:9384:4aca7c8c', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "had_value": true}}, "headers": {"alkstore-inbox": "01a2d71fcf82c4df4be75ed54e6e56cd", "alkstore-key": "0dec6069d55174d6223c08b49a7cfc29"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71fcfa21e20839b0e6abdc73622', 22, 'talk', NULL, 'cancelled', '{"label":"cancelled","plan":"first publish undo signal"}', '{"trace":"größe"}', 0, 0, NULL, NULL, 1700006400, NULL, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"a7937b64b8caa58f03721bb6bacf5c78.value": {"name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "had_value": true}, "attempt-22-1-start": {"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}, "d041924c15885af6d06530a425c6dbff.waited": {"name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c"}}, "headers": {"alkstore-key": "8b47045eb7b8ca42aa967f33ee1d014b"}}');
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'talk', '\x7b226c6162656c223a22616674657220612072616365222c22706c616e223a2265697468657220736c6565702072656365697665227d', '{"alkstore-ref":"01a2d71fcf683df6ec79efc08c7f9003","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"6ce75b44bb5bca35298f1ad9ae7bc8d8"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'talk', '\x7b226c6162656c223a22696e20612073746570222c22706c616e223a22726563656976652068616e672072656365697665227d', '{"alkstore-ref":"01a2d71fcf535de55487160ec0ab5022","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"cfc750a3bb45c2c9d2adcf7b2486a303"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:9384:4aca7c8c', 1700006400, 1700013600, NULL, 3974, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'talk', '\x7b226c6162656c223a2277726f6e672074797065222c22706c616e223a22726563656976652072656365697665227d', '{"alkstore-ref":"01a2d71fcea4ebc0979459e35b3f8e8b","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"381ac727a866d050a537d21ac479c214"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, 'held: receive ''ключ/1 #2'': the message has the wrong type: value is a dict, expected a str; correct the type, or discard the message on the status page or with `alkstore discard-message`', 3974, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'talk', '\x7b226c6162656c223a22636c6f736564222c22706c616e223a22636c6f736520636c6f736520736c656570227d', '{"alkstore-ref":"01a2d71fcf6fb6721b2dde02e87ed22a","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"c3eefb58d7c42440a9d4abec51d62954"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'talk', '\x7b226c6162656c223a227479706564222c22706c616e223a226f7264657220736c656570206f72646572227d', '{"alkstore-ref":"01a2d71fcf43a791f9faea8f6a2d350f","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"2259e961582c9ae17235db655c751ddb"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'talk', '\x7b226c6162656c223a2273656e7420756e6e6f7469636564222c22706c616e223a22726563656976652072656365697665227d', '{"alkstore-ref":"01a2d71fcf63603b15feabee48246172","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"8037ae2362314be74efcd1fe28dd42f9"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'talk', '\x7b226c6162656c223a22617420612072616365222c22706c616e223a22656974686572227d', '{"alkstore-ref":"01a2d71fcf671b24ba17dd01b293cc1d","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"bb4edac4cdeebf6a8a06d542afb5484f"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'talk', '\x7b226c6162656c223a2277616974696e67222c22706c616e223a2272656365697665207075626c6973682072656365697665207075626c6973682072656365697665207075626c697368227d', '{"alkstore-ref":"01a2d71fce4f8a67e0de93961afd1f4f","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"80cfa3e7f28dde4df64436b652230aff"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'talk', '\x7b226c6162656c223a22706172746c792072656164222c22706c616e223a2272656365697665207265636569766520736c65657020726563656976652072656365697665207265636569766520726563656976652072656365697665207265636569766520726563656976652072656365697665207265636569766520726563656976652072656365697665227d', '{"alkstore-ref":"01a2d71fceeec4ccc24f13a27a874149","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"ea0fb3bea7b296b65c37cef2122c2d20"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (20, 'talk', '\x7b226c6162656c223a2272656d6f76656420636c65616e2d7570222c22706c616e223a22756e646f206669727374206b656570207369676e616c227d', '{"alkstore-ref":"01a2d71fcfa11263b2c6e5aa19fc7d8f","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"c7b5bd0e54f4c849e86e2c3e4ffca8ad"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'talk', '\x7b226c6162656c223a22646973636172646564222c22706c616e223a227265636569766520736c656570227d', '{"alkstore-ref":"01a2d71fcf7b836c5704a6b42298a5f1","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"1fcc4b37141c12bdbd26dde9b38274d3"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, 'no longer held: receive ''ключ/1 #1'': the message has the wrong type: value is a dict, expected a str; correct the type, or discard the message on the status page or with `alkstore discard-message`', 4050, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (23, 'talk', '\x7b226c6162656c223a2263616e63656c6c656420696e20612073746570222c22706c616e223a22666972737420756e646f2068616e67227d', '{"alkstore-ref":"01a2d71fcfa30ae78ff661d5f5908f1b","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"903834ecf504af8f0550ae99ed0d7f5f"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:9384:4aca7c8c', 1700006400, 1700013600, NULL, 3974, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (18, 'talk', '\x7b226c6162656c223a22746f20636f6e74696e7565222c22706c616e223a227265636569766520736c65657020636f6e74696e7565207c2072656365697665207075626c697368227d', '{"alkstore-ref":"01a2d71fcf99734d5fb7e104ac88fec1","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"ec4ab28828b3abfdfb2f2fb5ac912f22"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (19, 'talk', '\x7b226c6162656c223a22636c65616e2d7570222c22706c616e223a22756e646f20666972737420756e646f207365636f6e64207369676e616c227d', '{"alkstore-ref":"01a2d71fcfa0ee5a84555fb3800595f3","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"9b088b1e9f402fae237d03fea56aacb8"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'talk', '\x7b226c6162656c223a226265666f7265206120646561646c696e65222c22706c616e223a22646561646c696e65227d', '{"alkstore-ref":"01a2d71fcf737c7335d9388f2854c4eb","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"9e613e724d0a0098a285c69266966cec"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'talk', '\x7b226c6162656c223a2270617374206120646561646c696e65222c22706c616e223a22646561646c696e65227d', '{"alkstore-ref":"01a2d71fcf73f7e196db3f51c08de90f","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"a3a27d6802bebd163d27ff26940c29f2"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (24, 'talk', '\x7b226c6162656c223a22696e6865726974656420636c65616e2d7570222c22706c616e223a22207369676e616c222c22696e68657269746564223a2266697273743a6f6c64227d', '{"alkstore-ref":"01a2d71fd02656e17251ca45c9507ab4","trace":"größe","alkstore-keep":"1576800000","alkstore-inbox":"01a2d71fcfa2f2f40f0f9dda3ee342b2","alkstore-key":"81a5ebd6dca28bfed04a167bf71d799b"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4022, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (25, 'talk', '\x7b226c6162656c223a226e657720737563636573736f72222c22706c616e223a2220726563656976652072656365697665222c22696e68657269746564223a2261227d', '{"alkstore-ref":"01a2d71fd098bec5bf413e85870d0dd2","trace":"größe","alkstore-keep":"1576800000","alkstore-inbox":"01a2d71fcf93cac9ceac1be2bf1d51f6","alkstore-key":"eb174439743f597a8d9ac2ab64598f5c"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4029, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (26, 'talk', '\x7b226c6162656c223a2277616974696e6720737563636573736f72222c22706c616e223a222072656365697665207075626c697368222c22696e68657269746564223a2261227d', '{"alkstore-ref":"01a2d71fd09578b61ae10c3daab72e35","trace":"größe","alkstore-keep":"1576800000","alkstore-inbox":"01a2d71fcf8e96fdd46e3fd9145efd3e","alkstore-key":"07d874ea2c2fc9245ade51ea8047dcb0"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4029, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (28, 'talk', '\x7b226c6162656c223a22636f6e74696e756564222c22706c616e223a222072656365697665207075626c69736820736c65657020726563656976652072656365697665222c22696e68657269746564223a22612062227d', '{"alkstore-ref":"01a2d71fd16d899ce1c37aaed97f6f42","trace":"größe","alkstore-keep":"1576800000","alkstore-inbox":"01a2d71fcf82c4df4be75ed54e6e56cd","alkstore-key":"0dec6069d55174d6223c08b49a7cfc29"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4036, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (29, 'undo', '\x7b226c6162656c223a2263616e63656c6c6564222c2276616c756573223a2266697273743a6f6c64222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2261222c2268222c2267222c2265222c2264222c2262222c2263222c2266225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2d71fff28141248d87c9ec4912a8f","trace":"größe","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}","alkstore-undoes":"01a2d71fcfa21e20839b0e6abdc73622"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4062, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/80cfa3e7f28dde4df64436b652230aff', 'null', '01a2d71fce4f8a67e0de93961afd1f4f', 1700006460, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2d71fce494734cbc30a83521e5e32', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71fce49f793b997882aa2000829', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2d71fce491ea0b139b1c4146c17c2', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71fce492e76289cc819d5541233', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71fce498de95269d765282d2fea', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71fce499e92bd747606b4088c85', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71fce49143fab418c55367bb3a6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/talk', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["inherited", "label", "plan"], "var_keyword": null, "keep": 1576800000}', '01a2d71fce4917c834743403f3a4479a', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2d71fce49b4349d6eb45e0bb73e74', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/undo', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "order", "values"], "var_keyword": null}', '01a2d71fce49830a4f51f6f1904f63f6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fce4f8a67e0de93961afd1f4f/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2d71fce9c255695d4691c35950610', 1700092800, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2d71fce46f391673b1ade3b55c74d', '{"host": "host", "pid": 9384, "queues": [["alert", "host:9384:4aca7c8c", 50, 0, false], ["blocking flow", "host:9384:4aca7c8c", 50, 0, false], ["flow", "host:9384:4aca7c8c", 50, 0, false], ["fragile", "host:9384:4aca7c8c", 50, 0, false], ["letter@mail", "host:9384:4aca7c8c", 1, 0, false], ["parcel@mail", "host:9384:4aca7c8c", 1, 0, false], ["plain", "host:9384:4aca7c8c", 50, 0, false], ["talk", "host:9384:4aca7c8c", 50, 2, false], ["tick", "host:9384:4aca7c8c", 50, 0, false], ["undo", "host:9384:4aca7c8c", 50, 0, false]], "tasks": [], "loops": [{"id": "host:9384:4aca7c8c", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "undo": null, "talk": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["438d8122ff68d818", "4db2c08c9c804175", "55297a73ed2c4d69", "67204c62518c698c", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95", "process-01a2d71fce44bfde77679f73cacb0b01"], "jobs": [["talk", 5, 1, 1700006400], ["talk", 23, 1, 1700006400]], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006400, "seen_at": 1700006400}', '01a2d71fd67125ea6c7a96cebe47a909', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/381ac727a866d050a537d21ac479c214', 'null', '01a2d71fcea4ebc0979459e35b3f8e8b', 1700006460, '01a2d71fcea4ebc0979459e35b3f8e8b');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcea4ebc0979459e35b3f8e8b/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.7372544, "dead": false, "value": {"not":"text"}}', '01a2d71fced9eacec9db2e80a589f085', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcea4ebc0979459e35b3f8e8b/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[3, 20]', '01a2d71fcee321a5fd5e675805c46b7a', 1700092800, '01a2d71fcea4ebc0979459e35b3f8e8b');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcea4ebc0979459e35b3f8e8b/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000002-17', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.7494543, "dead": false, "value": "b"}', '01a2d71fcee55f685763b563f4bf9aa7', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/ea0fb3bea7b296b65c37cef2122c2d20', 'null', '01a2d71fceeec4ccc24f13a27a874149', 1700006460, '01a2d71fceeec4ccc24f13a27a874149');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000002-8', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.817723, "dead": false, "value": "m2"}', '01a2d71fcf29cbe25bbffa5d62df2b3e', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000003-12', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.82048, "dead": false, "value": "m3"}', '01a2d71fcf2c99f0bd36703bc12623d4', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fceeec4ccc24f13a27a874149/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[12, 50]', '01a2d71fcf413ec17d255a32911c07ef', 1700092800, '01a2d71fceeec4ccc24f13a27a874149');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2d71fceb1a67f4549f06f826c2a6e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb243edff058e52d9a50262', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb2802d63a8114b0494ab9e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb2e17d8d637dab9a648efe', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb2dec6933bcce4f037cec7', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb2020d49ee8ff214ec7cbe', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb2d9a2eb7f0b459f8f55c8', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb3c6ccb5279e0ba26e5d33', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/talk', '{"task": "talk", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb3136be0b2044e7c8ef502', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb31c7844d2ac651d087dad', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/undo', '{"task": "undo", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71fceb3688fd485277ca6f3d4ce', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/12f77858efb8e298573c452a845535ea', '0', '01a2d71fceb41fbc24e09f203f8e2594', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/12f77858efb8e298573c452a845535ea', '0', '01a2d71fceb545750a0ac2a72e910277', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2d71fcf17d5c8c0cb202aea15a957', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2d71fcf17d337fdd3765ab5129ac1', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2d71fcf176505f676d3b5a1c417ea', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2d71fcf1798f8b547ec6ca03c5085', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2d71fcf1707f28b560d597a3557e9', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/ce7611e7481e75f085f6902050b40918', '1700002860', '01a2d71fcf179b8197d1668684144eda', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2d71fcf17727f7755db4d43b91883', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2d71fcf1714f53c78001e1c586fb6', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/f015346ae3563d83d3a9cad3223586a5', '1700002860', '01a2d71fcf1724125c26cf9dc95bfd30', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2d71fcf171b37e759c80edcbddadd', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/94f106e0117354cedb9eae80c96cf31c.items', '{"v": 2, "name": "either", "kind": "race", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "version": "55297a73ed2c4d69", "count": 2, "types": ["list", null, null], "value": ["other","usual"]}', '01a2d71fcfd171378ae9d971af947817', 3276806400, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa21e20839b0e6abdc73622/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "call": "924b06e95eea2a78", "value": "first:old"}', '01a2d71fcfe9a095a945b7285c308299', 3276806400, '01a2d71fcfa21e20839b0e6abdc73622');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa2f2f40f0f9dda3ee342b2/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "call": "a5773a545bb28660", "value": "first:old"}', '01a2d71fcff0b566b9f0462a8c42ebce', 3276806400, '01a2d71fcfa2f2f40f0f9dda3ee342b2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf535de55487160ec0ab5022/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fcff62b4326dcf5392c3f7ff0', 3276806400, '01a2d71fcf535de55487160ec0ab5022');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcf737c7335d9388f2854c4eb', 'null', '01a2d71fd00601b11fb88be3c795f131', 1700006460, '01a2d71fcf737c7335d9388f2854c4eb');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000004-16', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.823186, "dead": false, "value": "m4"}', '01a2d71fcf2f31cb1de1732cafcf215d', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000005-20', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8258867, "dead": false, "value": "m5"}', '01a2d71fcf3167cddf478718002074ec', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000006-24', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8285267, "dead": false, "value": "m6"}', '01a2d71fcf34042446cad1821d5d7378', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000007-28', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8313081, "dead": false, "value": "m7"}', '01a2d71fcf37ee682c69adc99b25b5e2', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000008-32', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8340063, "dead": false, "value": "m8"}', '01a2d71fcf3a562237ee97c18a5014da', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000009-36', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8366013, "dead": false, "value": "m9"}', '01a2d71fcf3cda2c62732bd24f3b7509', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000010-40', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8391914, "dead": false, "value": "m10"}', '01a2d71fcf3fd7e2b7ea6112a17641ac', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fceeec4ccc24f13a27a874149/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000011-45', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8423297, "dead": false, "value": "m11"}', '01a2d71fcf4283278a90cac1ac69e326', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/2259e961582c9ae17235db655c751ddb', 'null', '01a2d71fcf43a791f9faea8f6a2d350f', 1700006460, '01a2d71fcf43a791f9faea8f6a2d350f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf43a791f9faea8f6a2d350f/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 434]', '01a2d71fcf5256ebf99ecb7046556aeb', 1700092800, '01a2d71fcf43a791f9faea8f6a2d350f');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf43a791f9faea8f6a2d350f/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-217', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8587399, "dead": false, "value": {"customer":{"name":"ключ/1","tags":["a","h","g","e","d","b","c","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2d71fcf526c7d18ff6de2ac58011b', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/cfc750a3bb45c2c9d2adcf7b2486a303', 'null', '01a2d71fcf535de55487160ec0ab5022', 1700006460, '01a2d71fcf535de55487160ec0ab5022');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf63603b15feabee48246172/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2d71fff0557d0a69cdc219883e946', 1700092800, '01a2d71fcf63603b15feabee48246172');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf535de55487160ec0ab5022/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2d71fcf5a3b17972602ee8972c1a1', 1700092800, '01a2d71fcf535de55487160ec0ab5022');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf535de55487160ec0ab5022/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8668797, "dead": false, "value": "b"}', '01a2d71fcf5a1f4f08c2b9c71b49c249', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/28a3a5e81d1e89f0efc70b63bf717b92', 'null', '01a2d71fcf5b35408a0b156dc4b9870d', 1700006460, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf5b35408a0b156dc4b9870d/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2d71fcf62ca46abac8281d26397e1', 1700092800, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf5b35408a0b156dc4b9870d/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.874722, "dead": false, "value": "b"}', '01a2d71fcf623c4c57b511ac2ed82161', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/8037ae2362314be74efcd1fe28dd42f9', 'null', '01a2d71fcf63603b15feabee48246172', 1700006460, '01a2d71fcf63603b15feabee48246172');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/bb4edac4cdeebf6a8a06d542afb5484f', 'null', '01a2d71fcf671b24ba17dd01b293cc1d', 1700006460, '01a2d71fcf671b24ba17dd01b293cc1d');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/6ce75b44bb5bca35298f1ad9ae7bc8d8', 'null', '01a2d71fcf683df6ec79efc08c7f9003', 1700006460, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2d71fcf6dc3448fd4248ac69c4aad', 1700092800, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf683df6ec79efc08c7f9003/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.8861868, "dead": false, "value": "b"}', '01a2d71fcf6ec20ede2a4589f3b28ea1', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/c3eefb58d7c42440a9d4abec51d62954', 'null', '01a2d71fcf6fb6721b2dde02e87ed22a', 1700006460, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/9e613e724d0a0098a285c69266966cec', 'null', '01a2d71fcf737c7335d9388f2854c4eb', 1700006460, '01a2d71fcf737c7335d9388f2854c4eb');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/a3a27d6802bebd163d27ff26940c29f2', 'null', '01a2d71fcf73f7e196db3f51c08de90f', 1700006460, '01a2d71fcf73f7e196db3f51c08de90f');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/9a5a97cc1e1e3d4b85924a40b7f0e256', 'null', '01a2d71fcf7409926f9e2f92649e54b9', 1700006460, '01a2d71fcf7409926f9e2f92649e54b9');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf7409926f9e2f92649e54b9/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2d71fcf7a73e28270ef0adbcbb25d', 1700092800, '01a2d71fcf7409926f9e2f92649e54b9');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/1fcc4b37141c12bdbd26dde9b38274d3', 'null', '01a2d71fcf7b836c5704a6b42298a5f1', 1700006460, '01a2d71fcf7b836c5704a6b42298a5f1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf7b836c5704a6b42298a5f1/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 17]', '01a2d71fcf808582968fb194cd2ab634', 1700092800, '01a2d71fcf7b836c5704a6b42298a5f1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf6fb6721b2dde02e87ed22a/topic-fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2d71fd0bb423b07cdbf7eff8d74fa', 1700092800, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/eb174439743f597a8d9ac2ab64598f5c', 'null', '01a2d71fd098bec5bf413e85870d0dd2', 1700006460, '01a2d71fd098bec5bf413e85870d0dd2');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/0dec6069d55174d6223c08b49a7cfc29', 'null', '01a2d71fd16d899ce1c37aaed97f6f42', 1700006460, '01a2d71fd16d899ce1c37aaed97f6f42');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf82c4df4be75ed54e6e56cd/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[4, 12]', '01a2d71fcf8ce848fee147798a01a653', 1700092800, '01a2d71fcf82c4df4be75ed54e6e56cd');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf82c4df4be75ed54e6e56cd/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000003-9', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.917888, "dead": false, "value": "d"}', '01a2d71fcf8dbb55d9274238e7ff4569', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf8e96fdd46e3fd9145efd3e/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[1, 3]', '01a2d71fcf91e70b89595a1306606d42', 1700092800, '01a2d71fcf8e96fdd46e3fd9145efd3e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf93cac9ceac1be2bf1d51f6/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2d71fcf98ce80849c1e2562fcaef3', 1700092800, '01a2d71fcf93cac9ceac1be2bf1d51f6');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/07d874ea2c2fc9245ade51ea8047dcb0', 'null', '01a2d71fd09578b61ae10c3daab72e35', 1700006460, '01a2d71fd09578b61ae10c3daab72e35');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf93cac9ceac1be2bf1d51f6/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.9287434, "dead": false, "value": "b"}', '01a2d71fcf98d3c37acc90290bf9cc1c', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/ec4ab28828b3abfdfb2f2fb5ac912f22', 'null', '01a2d71fcf99734d5fb7e104ac88fec1', 1700006460, '01a2d71fcf99734d5fb7e104ac88fec1');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/81a5ebd6dca28bfed04a167bf71d799b', 'null', '01a2d71fd02656e17251ca45c9507ab4', 1700006460, '01a2d71fd02656e17251ca45c9507ab4');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf99734d5fb7e104ac88fec1/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2d71fcf9f67aed251469d4ca0d66a', 1700092800, '01a2d71fcf99734d5fb7e104ac88fec1');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf99734d5fb7e104ac88fec1/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.9355726, "dead": false, "value": "b"}', '01a2d71fcf9ffd62fc07580e912fd074', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/9b088b1e9f402fae237d03fea56aacb8', 'null', '01a2d71fcfa0ee5a84555fb3800595f3', 1700006460, '01a2d71fcfa0ee5a84555fb3800595f3');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/c7b5bd0e54f4c849e86e2c3e4ffca8ad', 'null', '01a2d71fcfa11263b2c6e5aa19fc7d8f', 1700006460, '01a2d71fcfa11263b2c6e5aa19fc7d8f');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/8b47045eb7b8ca42aa967f33ee1d014b', 'null', '01a2d71fcfa21e20839b0e6abdc73622', 1700006460, '01a2d71fcfa21e20839b0e6abdc73622');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/903834ecf504af8f0550ae99ed0d7f5f', 'null', '01a2d71fcfa30ae78ff661d5f5908f1b', 1700006460, '01a2d71fcfa30ae78ff661d5f5908f1b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf671b24ba17dd01b293cc1d/94f106e0117354cedb9eae80c96cf31c.items', '{"v": 2, "name": "either", "kind": "race", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "version": "55297a73ed2c4d69", "count": 2, "types": ["list", null, null], "value": ["other","usual"]}', '01a2d71fcfd01433c5593d4b8d5276ce', 3276806400, '01a2d71fcf671b24ba17dd01b293cc1d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa30ae78ff661d5f5908f1b/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "call": "76b589b9e8ec4fff", "value": "first:old"}', '01a2d71fcfeac94f160c7a11efeb3adb', 3276806400, '01a2d71fcfa30ae78ff661d5f5908f1b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fce4f8a67e0de93961afd1f4f/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fcffde71b3f82c1774be34682', 3276806400, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcea4ebc0979459e35b3f8e8b/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fcff66cbca8e1923d64c12437', 3276806400, '01a2d71fcea4ebc0979459e35b3f8e8b');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcf73f7e196db3f51c08de90f', 'null', '01a2d71fd005076387d29b596509562f', 1700006460, '01a2d71fcf73f7e196db3f51c08de90f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa0ee5a84555fb3800595f3/on-cancel', '{"count": 2, "ttl": 1576800000, "value": ["undo", "{\"label\":\"clean-up\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"a\",\"h\",\"g\",\"e\",\"d\",\"b\",\"c\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2d71fd08a5b5f2af65373b059d02a', 3276806400, '01a2d71fcfa0ee5a84555fb3800595f3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa11263b2c6e5aa19fc7d8f/on-cancel', '{"count": 2, "ttl": 1576800000, "value": null}', '01a2d71fd08523721f00c81e2fb9dbd3', 3276806400, '01a2d71fcfa11263b2c6e5aa19fc7d8f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf5b35408a0b156dc4b9870d/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fcffe395787519c461371dedd', 3276806400, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fceeec4ccc24f13a27a874149/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "m0"}', '01a2d71fcffe482b31e6f7ee4c10a4f1', 3276806400, '01a2d71fceeec4ccc24f13a27a874149');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf43a791f9faea8f6a2d350f/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": {"customer":{"name":"ключ/1","tags":["a","h","d","e","g","b","c","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2d71fcffbe8de530c8b4372394637', 3276806400, '01a2d71fcf43a791f9faea8f6a2d350f');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fce4f8a67e0de93961afd1f4f/', '1700006400', '01a2d71fd01d672b645673a9d489042b', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcea4ebc0979459e35b3f8e8b/', '1700006400', '01a2d71fd01dfe892dd9fb80e80b6ebc', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fceeec4ccc24f13a27a874149/', '1700006400', '01a2d71fd01df63c37281446848b9ff6', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf43a791f9faea8f6a2d350f/', '1700006400', '01a2d71fd01d53b69fbd5104aeda22a6', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf535de55487160ec0ab5022/', '1700006400', '01a2d71fd01d7058a02a15e325ab1b51', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf5b35408a0b156dc4b9870d/', '1700006400', '01a2d71fd01dbcf09c6609b13ed1f62c', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf63603b15feabee48246172/', '1700006400', '01a2d71fd01d8edd76e8f325dd2518a4', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf683df6ec79efc08c7f9003/', '1700006400', '01a2d71fd01dc2babd0800b92cb2fb28', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf6fb6721b2dde02e87ed22a/', '1700006400', '01a2d71fd01d7d15e74b9dc168840c82', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf7409926f9e2f92649e54b9/', '1700006400', '01a2d71fd01dd35b74c62a5bf89c7e5f', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf7b836c5704a6b42298a5f1/', '1700006400', '01a2d71fd01d0cdac340a07ec86ab458', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf82c4df4be75ed54e6e56cd/', '1700006400', '01a2d71fd01e8928cba7d8571670f3d5', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf8e96fdd46e3fd9145efd3e/', '1700006400', '01a2d71fd01eef05e02da4d4d3f4587d', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf93cac9ceac1be2bf1d51f6/', '1700006400', '01a2d71fd01e81a5733a90748a930997', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2d71fcf99734d5fb7e104ac88fec1/', '1700006400', '01a2d71fd01e4ef3e81ddfafa4ef4490', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf8e96fdd46e3fd9145efd3e/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fd00cf83d7aa8a0ac18c44f7d', 3276806400, '01a2d71fcf8e96fdd46e3fd9145efd3e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa11263b2c6e5aa19fc7d8f/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "call": "054ed1a021d42c4c", "value": "first:old"}', '01a2d71fd03aa0ecb5ea8fd7ecf34603', 3276806400, '01a2d71fcfa11263b2c6e5aa19fc7d8f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa30ae78ff661d5f5908f1b/on-cancel', '{"count": 1, "ttl": 1576800000, "value": ["undo", "{\"label\":\"cancelled in a step\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"a\",\"h\",\"g\",\"e\",\"d\",\"b\",\"c\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2d71fd020c2e19445ab313cd5bb70', 3276806400, '01a2d71fcfa30ae78ff661d5f5908f1b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fce4f8a67e0de93961afd1f4f/8f29b310124af46df894e7d401b36ca8.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "b"}', '01a2d71fd084dcb178ca1577b5dcce34', 3276806400, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcea4ebc0979459e35b3f8e8b', 'null', '01a2d71fd08e1fb06b4a7af8bee3954f', 1700006460, '01a2d71fcea4ebc0979459e35b3f8e8b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fce4f8a67e0de93961afd1f4f/published-89445ea08b55421faa49919a5fd272e9', '{"count": 2, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a b"}', '01a2d71fd1038695b01405389c51b500', 3276806400, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fce4f8a67e0de93961afd1f4f/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 2, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["a","h","g","e","d","b","c","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2d71fd1039e754c0ebd53824dbba6', 3276806400, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf63603b15feabee48246172/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fcffc063b165e1030494a694b', 3276806400, '01a2d71fcf63603b15feabee48246172');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa0ee5a84555fb3800595f3/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "call": "dffd589ce1f28d6c", "value": "first:old"}', '01a2d71fd03e32ada3eeb3ada38fba4a', 3276806400, '01a2d71fcfa0ee5a84555fb3800595f3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf5b35408a0b156dc4b9870d/on-cancel', '{"count": 1, "ttl": 1576800000, "value": ["undo", "{\"label\":\"dead\",\"values\":\"a\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"a\",\"h\",\"g\",\"e\",\"d\",\"b\",\"c\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2d71fd066841fe0b277df2f1de118', 3276806400, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf5b35408a0b156dc4b9870d/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a"}', '01a2d71fd066d18538972131a89e9e57', 3276806400, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf5b35408a0b156dc4b9870d/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["a","h","g","e","d","b","c","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2d71fd0662e87fe761d67c3fb17f7', 3276806400, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf6fb6721b2dde02e87ed22a/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fd0031b90982269b4889933b0', 3276806400, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fceeec4ccc24f13a27a874149/8f29b310124af46df894e7d401b36ca8.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "m1"}', '01a2d71fd091735ba5f109e5505abc0f', 3276806400, '01a2d71fceeec4ccc24f13a27a874149');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf7409926f9e2f92649e54b9/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fd008447c23d4192a7fe5b85e', 3276806400, '01a2d71fcf7409926f9e2f92649e54b9');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcfa2f2f40f0f9dda3ee342b2', '{"ttl": 1576800000, "queues": ["talk", "talk"]}', '01a2d71fd02656e17251ca45c9507ab4', 3276806400, '01a2d71fd02656e17251ca45c9507ab4');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcf7409926f9e2f92649e54b9/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9384:4aca7c8c"],"result":"a"}', '01a2d71fcf7409926f9e2f92649e54b9', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcfa2f2f40f0f9dda3ee342b2/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9384:4aca7c8c"],"result":"first:old"}', '01a2d71fcfa2f2f40f0f9dda3ee342b2', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcfa2f2f40f0f9dda3ee342b2/successor', '{"task": "talk", "ref": "01a2d71fd02656e17251ca45c9507ab4", "inbox": "01a2d71fcfa2f2f40f0f9dda3ee342b2", "signals": []}', '01a2d71fd07b01766f099bbe4c911355', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf7409926f9e2f92649e54b9/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a"}', '01a2d71fd083284ed41e73a88255d239', 3276806400, '01a2d71fcf7409926f9e2f92649e54b9');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf7409926f9e2f92649e54b9/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["a","h","g","e","d","b","c","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2d71fd0830e1639db3d50a4b8396e', 3276806400, '01a2d71fcf7409926f9e2f92649e54b9');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa2f2f40f0f9dda3ee342b2/on-cancel', '{"count": 1, "ttl": 1576800000, "value": ["undo", "{\"label\":\"inherited clean-up\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"a\",\"h\",\"g\",\"e\",\"d\",\"b\",\"c\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2d71fd07b0d0822ef6c4d14d1f1bd', 3276806400, '01a2d71fcfa2f2f40f0f9dda3ee342b2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd02656e17251ca45c9507ab4/on-cancel', '{"count": 0, "value": ["undo", "{\"label\":\"inherited clean-up\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"a\",\"h\",\"g\",\"e\",\"d\",\"b\",\"c\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2d71fd07b5cc4079852369ac8d00a', 1700010000, '01a2d71fd02656e17251ca45c9507ab4');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf93cac9ceac1be2bf1d51f6/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fd01001e070741303a9f9768e', 3276806400, '01a2d71fcf93cac9ceac1be2bf1d51f6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/a032b07c278a993a7414959cd8fc672f.value', '{"v": 2, "name": "either/usual/\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "branch": "either/usual", "value": "a"}', '01a2d71fd090b12e04776c25dbec94c0', 3276806400, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf82c4df4be75ed54e6e56cd/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fd0199eed7240b9dbafea3b63', 3276806400, '01a2d71fcf82c4df4be75ed54e6e56cd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf6fb6721b2dde02e87ed22a/8f29b310124af46df894e7d401b36ca8.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c"}', '01a2d71fd09b706184aead3668f52e77', 3276806400, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf6fb6721b2dde02e87ed22a/closed-fb953e5a3df9c54d7930b2ccd59fabbe', '"step/01a2d71fcf6fb6721b2dde02e87ed22a/8f29b310124af46df894e7d401b36ca8.value"', '01a2d71fd09b706184aead3668f52e77', 3276806400, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2d71fcf7409926f9e2f92649e54b9/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3-01a2d71fcf7a753b00883df63e519fcc', '{"state": "unread", "topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.898571, "dead": false, "value": "b"}', '01a2d71fcf7a753b00883df63e519fcc', 1702598400, '01a2d71fcf7409926f9e2f92649e54b9');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/setbacks/01a2d71fce43427bbaa9bd779882f050', '{"failures": [{"name": "talk", "since": 1700006400, "at": 1700006400, "successes": 1, "is_final": true, "is_expected": false, "pattern": "2f4246c94a30f39a227a4a8170f254c4", "pattern_count": 1, "example": "job/01a2d71fcf5b35408a0b156dc4b9870d/error/24"}], "snoozes": []}', '01a2d71fd6718e7ea6821ec966520355', 1700013600, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006400/01a2d71fce46f391673b1ade3b55c74d', '{"talk": [0.0, 0.0, [[0, 7]]]}', '01a2d71fd671b5f0a383f556fc662246', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2d71fce46f391673b1ade3b55c74d', '{"talk": [6, 1, 1, 27, 0, 0, null]}', '01a2d71ff5bb891e0495d634a7816ac8', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-ce7611e7481e75f085f6902050b40918/process-01a2d71fce44bfde77679f73cacb0b01@0/01a2d71fcf7b836c5704a6b42298a5f1', 'null', '01a2d71fd00771b5f7e257afcd6e98b1', 1700006460, '01a2d71fcf7b836c5704a6b42298a5f1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf737c7335d9388f2854c4eb/attempt-11-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd0060866964d9a24148337af', 3276806400, '01a2d71fcf737c7335d9388f2854c4eb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf737c7335d9388f2854c4eb/f700073cb7128ddff7eede14230f77f6.until', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700013600, "since": 1700006400}', '01a2d71fcfd828f5d7744e818129827b', 3276806400, '01a2d71fcf737c7335d9388f2854c4eb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf737c7335d9388f2854c4eb/f700073cb7128ddff7eede14230f77f6.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c"}', '01a2d71fd005867513bb7cf4f44ac2af', 3276806400, '01a2d71fcf737c7335d9388f2854c4eb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf737c7335d9388f2854c4eb/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #1"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"], "closes": ["\u043a\u043b\u044e\u0447/1", "\u043a\u043b\u044e\u0447/1 #1", 1700013600]}', '01a2d71fd006a9d89bab36865808a176', 3276806400, '01a2d71fcf737c7335d9388f2854c4eb');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf73f7e196db3f51c08de90f/attempt-12-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd005864268b45eec44c27fdb', 3276806400, '01a2d71fcf73f7e196db3f51c08de90f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf73f7e196db3f51c08de90f/f700073cb7128ddff7eede14230f77f6.until', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700013600, "since": 1700006400}', '01a2d71fcfd7bec9a515c8003c3db9fa', 3276806400, '01a2d71fcf73f7e196db3f51c08de90f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf73f7e196db3f51c08de90f/f700073cb7128ddff7eede14230f77f6.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c"}', '01a2d71fd0059c949a94e83ef61298e0', 3276806400, '01a2d71fcf73f7e196db3f51c08de90f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf73f7e196db3f51c08de90f/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #1"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"], "closes": ["\u043a\u043b\u044e\u0447/1", "\u043a\u043b\u044e\u0447/1 #1", 1700013600]}', '01a2d71fd005a948e41493a9eb8f83da', 3276806400, '01a2d71fcf73f7e196db3f51c08de90f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf7b836c5704a6b42298a5f1/attempt-14-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd00797025f16e05a75e0d185', 3276806400, '01a2d71fcf7b836c5704a6b42298a5f1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf99734d5fb7e104ac88fec1/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fd011160e90a5bd9d5d843d68', 3276806400, '01a2d71fcf99734d5fb7e104ac88fec1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa0ee5a84555fb3800595f3/16367aacb67a4a017c8da8ab95682ccb.value', '{"v": 2, "name": "second", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "call": "54dc3cff6c3902c7", "value": "second:old"}', '01a2d71fd0e1a024183447d73f5c7630', 3276806400, '01a2d71fcfa0ee5a84555fb3800595f3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd09e375515449e8a4299bcf7/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "b"}', '01a2d71fd15be3513c600b5cbe71a00a', 3276806400, '01a2d71fd09e375515449e8a4299bcf7');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcf7b836c5704a6b42298a5f1', 'null', '01a2d71fef16aac104a08c1a075e5eb9', 1700006460, '01a2d71fcf7b836c5704a6b42298a5f1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf7b836c5704a6b42298a5f1/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fef16b9daf6ad10cbe85b7511', 3276806400, '01a2d71fcf7b836c5704a6b42298a5f1');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcf43a791f9faea8f6a2d350f', 'null', '01a2d71fd06cc43649b2de137c24ec37', 1700006460, '01a2d71fcf43a791f9faea8f6a2d350f');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcf63603b15feabee48246172', 'null', '01a2d71fd0999bd53a22ee52d34e3576', 1700006460, '01a2d71fcf63603b15feabee48246172');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcf671b24ba17dd01b293cc1d', 'null', '01a2d71fd069f804afb80d8f3f3360f1', 1700006460, '01a2d71fcf671b24ba17dd01b293cc1d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcfa11263b2c6e5aa19fc7d8f', 'null', '01a2d71fd0859306c7040435f5a375d1', 1700006460, '01a2d71fcfa11263b2c6e5aa19fc7d8f');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcfa21e20839b0e6abdc73622', 'null', '01a2d71fd019af0d28a02b3bc22c70dd', 1700006460, '01a2d71fcfa21e20839b0e6abdc73622');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-ce7611e7481e75f085f6902050b40918/process-01a2d71fce44bfde77679f73cacb0b01@0/01a2d71fcea4ebc0979459e35b3f8e8b', 'null', '01a2d71fd08e5f1713b296439892c9b0', 1700006460, '01a2d71fcea4ebc0979459e35b3f8e8b');
INSERT INTO alkstore.__alkstore_records VALUES ('held/ce7611e7481e75f085f6902050b40918/01a2d71fcea4ebc0979459e35b3f8e8b', 'null', '01a2d71fcea4ebc0979459e35b3f8e8b', 1700006401, '01a2d71fcea4ebc0979459e35b3f8e8b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcea4ebc0979459e35b3f8e8b/attempt-2-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd08f507378fecadb41be1666', 3276806400, '01a2d71fcea4ebc0979459e35b3f8e8b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcea4ebc0979459e35b3f8e8b/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #2"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "message": ["inbox/01a2d71fcea4ebc0979459e35b3f8e8b/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3", "01a2d71fced9eacec9db2e80a589f085"], "retries": 0, "holder": "process-01a2d71fce44bfde77679f73cacb0b01@0", "held": {"reason": "receive ''\u043a\u043b\u044e\u0447/1 #2'': the message has the wrong type: value is a dict, expected a str; correct the type, or discard the message on the status page or with `alkstore discard-message`", "ends_with_deploy": true}}', '01a2d71fd08fa46b1669296d4ea22ae8', 3276806400, '01a2d71fcea4ebc0979459e35b3f8e8b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf43a791f9faea8f6a2d350f/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700013600, "since": 1700006400}', '01a2d71fd06c6ab2fdbdfdb11419e4cc', 3276806400, '01a2d71fcf43a791f9faea8f6a2d350f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf43a791f9faea8f6a2d350f/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd06c8b2225f2de8726c151e1', 3276806400, '01a2d71fcf43a791f9faea8f6a2d350f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf43a791f9faea8f6a2d350f/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fd06c3845a4dae0154f20ef86', 3276806400, '01a2d71fcf43a791f9faea8f6a2d350f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf63603b15feabee48246172/8f29b310124af46df894e7d401b36ca8.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c"}', '01a2d71fd09850b1fc7a48ce63add8e2', 3276806400, '01a2d71fcf63603b15feabee48246172');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf63603b15feabee48246172/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd0991f7f413571e2744de953', 3276806400, '01a2d71fcf63603b15feabee48246172');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf63603b15feabee48246172/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #2"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"]}', '01a2d71fd09907ee2dfa7d7881fdadb6', 3276806400, '01a2d71fcf63603b15feabee48246172');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf671b24ba17dd01b293cc1d/363e07baec960428252acc8372de644b.waited', '{"v": 2, "name": "either/other/other #1", "kind": "receive", "n": 2, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "branch": "either/other"}', '01a2d71fd0461bb1162f2df36b4288a8', 3276806400, '01a2d71fcf671b24ba17dd01b293cc1d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf671b24ba17dd01b293cc1d/a032b07c278a993a7414959cd8fc672f.waited', '{"v": 2, "name": "either/usual/\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 3, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "branch": "either/usual"}', '01a2d71fd061cbd5caedb0539cf2390f', 3276806400, '01a2d71fcf671b24ba17dd01b293cc1d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf671b24ba17dd01b293cc1d/attempt-8-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd069054283b6b530573ca289', 3276806400, '01a2d71fcf671b24ba17dd01b293cc1d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf671b24ba17dd01b293cc1d/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "either/other/other #1"], ["receive", "either/usual/\u043a\u043b\u044e\u0447/1 #1"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "turn": 0, "topics": ["other", "\u043a\u043b\u044e\u0447/1"]}', '01a2d71fd069a55eb82f7eeeb1b1286a', 3276806400, '01a2d71fcf671b24ba17dd01b293cc1d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa11263b2c6e5aa19fc7d8f/attempt-20-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd085ad583e737af60cb1e1de', 3276806400, '01a2d71fcfa11263b2c6e5aa19fc7d8f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa11263b2c6e5aa19fc7d8f/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c"}', '01a2d71fd0840738b6b278d6d2666161', 3276806400, '01a2d71fcfa11263b2c6e5aa19fc7d8f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa11263b2c6e5aa19fc7d8f/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fd0852f730fbbf8728678aa54', 3276806400, '01a2d71fcfa11263b2c6e5aa19fc7d8f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa21e20839b0e6abdc73622/attempt-22-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd019f90e6d040a998dd86d04', 3276806400, '01a2d71fcfa21e20839b0e6abdc73622');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa21e20839b0e6abdc73622/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c"}', '01a2d71fd018a9dfba740c687aadfabd', 3276806400, '01a2d71fcfa21e20839b0e6abdc73622');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa21e20839b0e6abdc73622/on-cancel', '{"count": 1, "ttl": 1576800000, "value": ["undo", "{\"label\":\"cancelled\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"a\",\"h\",\"g\",\"e\",\"d\",\"b\",\"c\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2d71fd0192ec63b522f59e405c6ce', 3276806400, '01a2d71fcfa21e20839b0e6abdc73622');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa21e20839b0e6abdc73622/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fd019f392a60f6aabb2a136ed', 3276806400, '01a2d71fcfa21e20839b0e6abdc73622');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fce4f8a67e0de93961afd1f4f', 'null', '01a2d71fd1038d979cb5727d8a62b1dc', 1700006460, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fceeec4ccc24f13a27a874149', 'null', '01a2d71fd0f9d27861060e99ca36b996', 1700006460, '01a2d71fceeec4ccc24f13a27a874149');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcf99734d5fb7e104ac88fec1', 'null', '01a2d71fd0cd26ada70a5283975a4edb', 1700006460, '01a2d71fcf99734d5fb7e104ac88fec1');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcfa0ee5a84555fb3800595f3', 'null', '01a2d71fd1003c3782c839bd932fdb5c', 1700006460, '01a2d71fcfa0ee5a84555fb3800595f3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fce4f8a67e0de93961afd1f4f/attempt-1-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd1038884c669e31f8497fac0', 3276806400, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fce4f8a67e0de93961afd1f4f/e358cb5211fbede1d38f741a138b7bc2.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #3", "kind": "receive", "n": 3, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c"}', '01a2d71fd10237b86941ccfadbd6d9cb', 3276806400, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fce4f8a67e0de93961afd1f4f/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #3"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"]}', '01a2d71fd1037a5ec8d49a1264a42f6a', 3276806400, '01a2d71fce4f8a67e0de93961afd1f4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fceeec4ccc24f13a27a874149/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700013600, "since": 1700006400}', '01a2d71fd0f95be9ad5a64dd37d7cba9', 3276806400, '01a2d71fceeec4ccc24f13a27a874149');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa21e20839b0e6abdc73622/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "first:old"}', '01a2d71fff29a75eb17dd3edf779f3cd', 3276806400, '01a2d71fcfa21e20839b0e6abdc73622');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa21e20839b0e6abdc73622/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["a","h","g","e","d","b","c","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2d71fff2e85dbe3569f2f4763ecc9', 3276806400, '01a2d71fcfa21e20839b0e6abdc73622');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/a032b07c278a993a7414959cd8fc672f.turn', '{"v": 2, "name": "either/usual/\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "branch": "either/usual"}', '01a2d71fd106dad6fcdbea3aac004570', 3276806400, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/turn-1', '["01a2d71fd106dad6fcdbea3aac004570", "step/01a2d71fcf683df6ec79efc08c7f9003/a032b07c278a993a7414959cd8fc672f.", "either/usual", "either/usual/\u043a\u043b\u044e\u0447/1 #1", [1700006400, 1700006400, 1798905515.8834987]]', '01a2d71fd1061403de9a911bdcfda69c', 3276806400, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2d71fcf5b35408a0b156dc4b9870d/6', 'null', '01a2d71fd0f63ba04570d6940db2efae', 1700010000, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf8e96fdd46e3fd9145efd3e', '{"ttl": 1576800000, "queues": ["talk", "talk"]}', '01a2d71fd09578b61ae10c3daab72e35', 3276806400, '01a2d71fd09578b61ae10c3daab72e35');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf93cac9ceac1be2bf1d51f6', '{"ttl": 1576800000, "queues": ["talk", "talk"]}', '01a2d71fd098bec5bf413e85870d0dd2', 3276806400, '01a2d71fd098bec5bf413e85870d0dd2');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcf5b35408a0b156dc4b9870d/error/1', '{"attempt": 1, "at": 1798905516.2704308, "error": "Unhandled: step ''fail'' failed: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 71, in _act\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_conversations.py\", line 55, in _talk\n    values.append(await self._checkpoint(label, word))\n                  ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"sample_conversations.py\", line 74, in _checkpoint\n    return await self._flow(label, word)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"sample_flows.py\", line 95, in _flow\n    values.append(await self._step(label, word))\n                  ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"sample_flows.py\", line 105, in _step\n    return await job.step(word, self._act, label, word)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"dropping.py\", line 32, in run\n    return await method(instance, *args, **kwargs)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"checkpoints.py\", line 112, in step\n    return await self._context.step(name, call, self._options, blocks=False)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"workflow.py\", line 79, in checkpoint\n    return await self.run_checkpoint(point, lambda: self._work(point, work, args))\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"workflow.py\", line 147, in run_checkpoint\n    return await self.run_checked(point, work)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"replays.py\", line 72, in run_checked\n    value = await work()\n            ^^^^^^^^^^^^\n  File \"steps.py\", line 96, in step\n    return _result(point, call)\n           ^^^^^^^^^^^^^^^^^^^^\n  File \"steps.py\", line 292, in _result\n    point.raise_failure(failure, \"value\", \"tries\")\n  File \"checkpoint.py\", line 230, in raise_failure\n    raise error\nalkstore_core.worker._tasks.refs.TaskFailed: step ''fail'' failed: d\u00e9clined\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"attempts.py\", line 85, in execute\n    await executor.call(run)\n  File \"executor.py\", line 445, in _invoke\n    context.workflow.finish(error)\n  File \"workflow.py\", line 168, in finish\n    raise ending from ending.__cause__\nalkstore_core.worker._flows.workflow.Unhandled: step ''fail'' failed: d\u00e9clined\n"}', '01a2d71fd0ee6fa6cbf5ed96e62e5d0d', 3276806400, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcf5b35408a0b156dc4b9870d/error/24', '{"attempt": 1, "at": 1798905516.251579, "error": "step ''fail'': Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 71, in _act\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2d71fd0dbb5bee3829b88350cd4e2', 3276806400, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcf82c4df4be75ed54e6e56cd/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9384:4aca7c8c"],"result":"a"}', '01a2d71fcf82c4df4be75ed54e6e56cd', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcf82c4df4be75ed54e6e56cd/successor', '{"task": "talk", "ref": "01a2d71fd09e375515449e8a4299bcf7", "inbox": "01a2d71fcf82c4df4be75ed54e6e56cd", "signals": []}', '01a2d71fd0bb919dbb63dcc84b1ae7c6', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcf8e96fdd46e3fd9145efd3e/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9384:4aca7c8c"],"result":"a"}', '01a2d71fcf8e96fdd46e3fd9145efd3e', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcf8e96fdd46e3fd9145efd3e/successor', '{"task": "talk", "ref": "01a2d71fd09578b61ae10c3daab72e35", "inbox": "01a2d71fcf8e96fdd46e3fd9145efd3e", "signals": []}', '01a2d71fd0a9552c1bf7828de8aa1c63', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcf93cac9ceac1be2bf1d51f6/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9384:4aca7c8c"],"result":"a"}', '01a2d71fcf93cac9ceac1be2bf1d51f6', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcf93cac9ceac1be2bf1d51f6/successor', '{"task": "talk", "ref": "01a2d71fd098bec5bf413e85870d0dd2", "inbox": "01a2d71fcf93cac9ceac1be2bf1d51f6", "signals": []}', '01a2d71fd0a85758df6ace2dd0038441', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('passed/01a2d71fcf8e96fdd46e3fd9145efd3e/89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a"}', '01a2d71fd0a9c857c84f47aa9fac4e8d', 3276806400, '01a2d71fd09578b61ae10c3daab72e35');
INSERT INTO alkstore.__alkstore_records VALUES ('passed/01a2d71fcf8e96fdd46e3fd9145efd3e/8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["a","h","g","e","d","b","c","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2d71fd0a9234725136dc88e9d528e', 3276806400, '01a2d71fd09578b61ae10c3daab72e35');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf5b35408a0b156dc4b9870d/51280dabfbc880cdc5f92cc2f4f22c80.failure', '{"v": 2, "name": "fail", "kind": "step", "n": 2, "from": null, "to": null, "worker": "host:9384:4aca7c8c", "call": "fb0c998070846259", "retries": 0, "error": "d\u00e9clined"}', '01a2d71fd0f5dd41ddb2ad71f311b25c', 3276806400, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf82c4df4be75ed54e6e56cd', '{"ttl": 1576800000, "queues": ["talk", "talk"]}', '01a2d71fd16d899ce1c37aaed97f6f42', 3276806400, '01a2d71fd16d899ce1c37aaed97f6f42');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fceeec4ccc24f13a27a874149/attempt-3-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd0f9191a5fc4359290391109', 3276806400, '01a2d71fceeec4ccc24f13a27a874149');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fceeec4ccc24f13a27a874149/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fd0f969b0e9f3427d6c2f7d70', 3276806400, '01a2d71fceeec4ccc24f13a27a874149');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf99734d5fb7e104ac88fec1/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700013600, "since": 1700006400}', '01a2d71fd0cd438f22372a24fca45728', 3276806400, '01a2d71fcf99734d5fb7e104ac88fec1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf99734d5fb7e104ac88fec1/attempt-18-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd0cdd3c2a53cc97bc890d994', 3276806400, '01a2d71fcf99734d5fb7e104ac88fec1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf99734d5fb7e104ac88fec1/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fd0cd89d43627a513616e4ee0', 3276806400, '01a2d71fcf99734d5fb7e104ac88fec1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa0ee5a84555fb3800595f3/attempt-19-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd1000a1c88af54608480a81e', 3276806400, '01a2d71fcfa0ee5a84555fb3800595f3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa0ee5a84555fb3800595f3/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 3, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c"}', '01a2d71fd100a03721a83e997bded6fb', 3276806400, '01a2d71fcfa0ee5a84555fb3800595f3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcfa0ee5a84555fb3800595f3/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fd100dfee9b28b6b134e6e649', 3276806400, '01a2d71fcfa0ee5a84555fb3800595f3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/94f106e0117354cedb9eae80c96cf31c.value', '{"v": 2, "name": "either", "kind": "race", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "usual", "raised": [], "losers": ["either/other"]}', '01a2d71fd1258afa00640e74d5690ad4', 3276806400, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fd09578b61ae10c3daab72e35', 'null', '01a2d71fd15f06a0924ef69b2ec7133c', 1700006460, '01a2d71fd09578b61ae10c3daab72e35');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd09578b61ae10c3daab72e35/attempt-26-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd15f3e62359957e87895e399', 3276806400, '01a2d71fd09578b61ae10c3daab72e35');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd09578b61ae10c3daab72e35/f700073cb7128ddff7eede14230f77f6.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c"}', '01a2d71fd15e73b12651ff12fc7c38c2', 3276806400, '01a2d71fd09578b61ae10c3daab72e35');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd09578b61ae10c3daab72e35/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #1"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"]}', '01a2d71fd15f3a035a3d4722f061d9e0', 3276806400, '01a2d71fd09578b61ae10c3daab72e35');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf5b35408a0b156dc4b9870d/attempt-6-1', '{"attempt": 1, "state": "dead", "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "error": "Unhandled: step ''fail'' failed: d\u00e9clined"}', '01a2d71fd0f5577b0adae2679fcbb589', 3276806400, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf5b35408a0b156dc4b9870d/attempt-step-24', '{"v": 2, "name": "fail", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "call": "fb0c998070846259", "error": "d\u00e9clined"}', '01a2d71fd0db28543d151a544dedbe59', 3276806400, '01a2d71fcf5b35408a0b156dc4b9870d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf8e96fdd46e3fd9145efd3e/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a"}', '01a2d71fd0a9c857c84f47aa9fac4e8d', 3276806400, '01a2d71fcf8e96fdd46e3fd9145efd3e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf8e96fdd46e3fd9145efd3e/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["a","h","g","e","d","b","c","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2d71fd0a9234725136dc88e9d528e', 3276806400, '01a2d71fcf8e96fdd46e3fd9145efd3e');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcf683df6ec79efc08c7f9003', 'null', '01a2d71fd12de66bc1546aa016d9c11d', 1700006460, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fcf6fb6721b2dde02e87ed22a', 'null', '01a2d71fd13396c207ac97e2c3160d59', 1700006460, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700013600, "since": 1700006400}', '01a2d71fd12d599e71da74a61c6e95bb', 3276806400, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/363e07baec960428252acc8372de644b.waited', '{"v": 2, "name": "either/other/other #1", "kind": "receive", "n": 2, "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "branch": "either/other"}', '01a2d71fd04b430e08161226b3cb58db', 3276806400, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/attempt-9-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd12dde465b04757e42cb39b8', 3276806400, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf683df6ec79efc08c7f9003/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fd12d416176596afebebef563', 3276806400, '01a2d71fcf683df6ec79efc08c7f9003');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf6fb6721b2dde02e87ed22a/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700013600, "since": 1700006400}', '01a2d71fd1328cb2eb86a90528f27fb6', 3276806400, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf6fb6721b2dde02e87ed22a/8f29b310124af46df894e7d401b36ca8.until', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700006400, "since": 1700006400}', '01a2d71fd07d975960ee6d5e05ca3b4f', 3276806400, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf6fb6721b2dde02e87ed22a/attempt-10-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd13392d510456bd62282f953', 3276806400, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf6fb6721b2dde02e87ed22a/f700073cb7128ddff7eede14230f77f6.until', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700006400, "since": 1700006400}', '01a2d71fcfd6c4ca11e6561a83cbe7d1', 3276806400, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf6fb6721b2dde02e87ed22a/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fd13366c6dcc3c88b64777983', 3276806400, '01a2d71fcf6fb6721b2dde02e87ed22a');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fd09e375515449e8a4299bcf7/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:9384:4aca7c8c"],"result":"a b"}', '01a2d71fd09e375515449e8a4299bcf7', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fd09e375515449e8a4299bcf7/successor', '{"task": "talk", "ref": "01a2d71fd16d899ce1c37aaed97f6f42", "inbox": "01a2d71fcf82c4df4be75ed54e6e56cd", "signals": []}', '01a2d71fd17097b9337dc684df7906c6', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd16d899ce1c37aaed97f6f42/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "c"}', '01a2d71fd18d56feb43331ee4c79632a', 3276806400, '01a2d71fd16d899ce1c37aaed97f6f42');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2d71fd16d899ce1c37aaed97f6f42', 'null', '01a2d71fd19703bb4701ae6e6025305d', 1700006460, '01a2d71fd16d899ce1c37aaed97f6f42');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd16d899ce1c37aaed97f6f42/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700013600, "since": 1700006400}', '01a2d71fd197d2b34586c990436b13d6', 3276806400, '01a2d71fd16d899ce1c37aaed97f6f42');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd16d899ce1c37aaed97f6f42/attempt-28-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:9384:4aca7c8c", "error": null}', '01a2d71fd197f8f43410699a078f7ff1', 3276806400, '01a2d71fd16d899ce1c37aaed97f6f42');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd16d899ce1c37aaed97f6f42/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a b c"}', '01a2d71fd197a43e9aefa5cdb68943b1', 3276806400, '01a2d71fd16d899ce1c37aaed97f6f42');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd16d899ce1c37aaed97f6f42/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["a","h","g","e","d","b","c","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2d71fd197686f5bd2000c8e13312b', 3276806400, '01a2d71fd16d899ce1c37aaed97f6f42');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fd16d899ce1c37aaed97f6f42/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2d71fd197130acdacb0621a54f450', 3276806400, '01a2d71fd16d899ce1c37aaed97f6f42');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2d71fd669457dc8edbc80c19d192d', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2d71fd6724fc609a7baa3094d1131', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2d71fd678fd803ab001c39b9d5dde', 1700006440, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2d71fdec4dcf246bd2086777f0cff', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2d71fcf7b836c5704a6b42298a5f1/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000000-0-01a2d71fcf7e2781296b039642fb7c7f', '{"state": "discarded", "topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905515.9023952, "dead": false, "value": {"not":"text"}}', '01a2d71fcf7e2781296b039642fb7c7f', 1702598400, '01a2d71fcf7b836c5704a6b42298a5f1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf7b836c5704a6b42298a5f1/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "value": "a"}', '01a2d71fef0dd61a43564fb4a585442d', 3276806400, '01a2d71fcf7b836c5704a6b42298a5f1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71fcf7b836c5704a6b42298a5f1/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:9384:4aca7c8c", "until": 1700013600, "since": 1700006400}', '01a2d71fef152c566bede84c12ea75ea', 3276806400, '01a2d71fcf7b836c5704a6b42298a5f1');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/inbox/01a2d71fcf63603b15feabee48246172/01a2d71fff07a5f45dc2393013c22cec', 'null', '01a2d71fff07a5f45dc2393013c22cec', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/job/01a2d71fcf63603b15feabee48246172/01a2d71fff070d57f9638550b73bf1a3@4853606400', 'null', '01a2d71fff070d57f9638550b73bf1a3', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2d71fcf63603b15feabee48246172/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798905528.071132, "dead": false, "value": "b"}', '01a2d71fff0754fc50655881578e15a9', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71fcfa21e20839b0e6abdc73622/outcome', '{"task": "talk", "state": "cancelled", "attempts": 0}', '01a2d71fff498d879042b1f832769e58', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('cancel/01a2d71fcfa30ae78ff661d5f5908f1b', 'null', '01a2d71fff623157e1f6eab40b3e0d97', 1700092800, '01a2d71fcfa30ae78ff661d5f5908f1b');
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, false);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 29, true);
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
