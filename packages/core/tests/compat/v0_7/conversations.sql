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
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (6, 'talk', '\x7b226c6162656c223a2264656164222c22706c616e223a2272656365697665207075626c69736820756e646f206661696c2072656365697665227d', '{"alkstore-ref":"01a2cfc0dfccfd6571e6010fee024de0","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"28a3a5e81d1e89f0efc70b63bf717b92"}', 'dead', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:22454:452b1d02', 1700006400, 1700013600, 'TaskFailed: step ''fail'' failed: déclined', 1700006400, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc0e0b24f937a222d0b5b1e205f', 21, 'talk', NULL, 'succeeded', '{"label":"inherited clean-up","plan":"first postpone undo | signal"}', '{"trace":"größe"}', 0, 1, 'host:22454:452b1d02', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"a7937b64b8caa58f03721bb6bacf5c78.value": {"name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "had_value": true}}, "headers": {"alkstore-key": "81a5ebd6dca28bfed04a167bf71d799b"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc0e026c7ac074445fb87058f9a', 13, 'talk', NULL, 'succeeded', '{"label":"left unread","plan":"receive publish"}', '{"trace":"größe"}', 0, 1, 'host:22454:452b1d02', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "had_value": true}}, "headers": {"alkstore-key": "9a5a97cc1e1e3d4b85924a40b7f0e256"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc0e04d98073725770f495e1fe1', 15, 'talk', NULL, 'succeeded', '{"label":"continued","plan":"receive continue | receive continue | receive publish sleep receive receive"}', '{"trace":"größe"}', 0, 1, 'host:22454:452b1d02', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "had_value": true}}, "headers": {"alkstore-key": "0dec6069d55174d6223c08b49a7cfc29"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc0e0700070c8348ce899341a85', 16, 'talk', NULL, 'succeeded', '{"label":"waiting successor","plan":"receive publish continue | receive publish"}', '{"trace":"größe"}', 0, 1, 'host:22454:452b1d02', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "had_value": true}}, "headers": {"alkstore-key": "07d874ea2c2fc9245ade51ea8047dcb0"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc0e088ace4a16fae99a5598733', 17, 'talk', NULL, 'succeeded', '{"label":"new successor","plan":"receive postpone | receive receive"}', '{"trace":"größe"}', 0, 1, 'host:22454:452b1d02', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "had_value": true}}, "headers": {"alkstore-key": "eb174439743f597a8d9ac2ab64598f5c"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc0e2ff18c1532cf5dea6d09402', 25, 'talk', NULL, 'succeeded', '{"label":"continued","plan":" receive continue | receive publish sleep receive receive","inherited":"a"}', '{"trace":"größe"}', 0, 1, 'host:22454:452b1d02', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"f700073cb7128ddff7eede14230f77f6.value": {"name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "had_value": true}}, "headers": {"alkstore-inbox": "01a2cfc0e04d98073725770f495e1fe1", "alkstore-key": "0dec6069d55174d6223c08b49a7cfc29"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc0e0b3b7cf93cf5f9e16be80c6', 22, 'talk', NULL, 'cancelled', '{"label":"cancelled","plan":"first publish undo signal"}', '{"trace":"größe"}', 0, 0, NULL, NULL, 1700006400, NULL, 1700006400, 3276806400, '{"options":["talk",3,7200,5,null],"timeline": {"a7937b64b8caa58f03721bb6bacf5c78.value": {"name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "had_value": true}, "attempt-22-1-start": {"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}, "d041924c15885af6d06530a425c6dbff.waited": {"name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02"}}, "headers": {"alkstore-key": "8b47045eb7b8ca42aa967f33ee1d014b"}}');
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'talk', '\x7b226c6162656c223a22696e20612073746570222c22706c616e223a22726563656976652068616e672072656365697665227d', '{"alkstore-ref":"01a2cfc0dfafeae8c82d389c84813de1","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"cfc750a3bb45c2c9d2adcf7b2486a303"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:22454:452b1d02', 1700006400, 1700013600, NULL, 3974, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'talk', '\x7b226c6162656c223a2277726f6e672074797065222c22706c616e223a22726563656976652072656365697665227d', '{"alkstore-ref":"01a2cfc0de850da396434263d0e112cd","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"381ac727a866d050a537d21ac479c214"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, 'held: receive ''ключ/1 #2'': the message has the wrong type: value is a dict, expected a str; correct the type, or discard the message on the status page or with `alkstore discard-message`', 3974, 'held', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'talk', '\x7b226c6162656c223a2277616974696e67222c22706c616e223a2272656365697665207075626c6973682072656365697665207075626c6973682072656365697665207075626c697368227d', '{"alkstore-ref":"01a2cfc0dde0b15bc59f9e62bb1f6eab","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"80cfa3e7f28dde4df64436b652230aff"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'talk', '\x7b226c6162656c223a22706172746c792072656164222c22706c616e223a2272656365697665207265636569766520736c65657020726563656976652072656365697665207265636569766520726563656976652072656365697665207265636569766520726563656976652072656365697665207265636569766520726563656976652072656365697665227d', '{"alkstore-ref":"01a2cfc0df10441b0f2141ec0acbd9fe","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"ea0fb3bea7b296b65c37cef2122c2d20"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'talk', '\x7b226c6162656c223a227479706564222c22706c616e223a226f7264657220736c656570206f72646572227d', '{"alkstore-ref":"01a2cfc0df8d10e9afb4bcae00d7b9d8","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"2259e961582c9ae17235db655c751ddb"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'talk', '\x7b226c6162656c223a22616674657220612072616365222c22706c616e223a2265697468657220736c6565702072656365697665227d', '{"alkstore-ref":"01a2cfc0dff98c7dce9f638cc753ea1e","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"6ce75b44bb5bca35298f1ad9ae7bc8d8"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'talk', '\x7b226c6162656c223a2273656e7420756e6e6f7469636564222c22706c616e223a22726563656976652072656365697665227d', '{"alkstore-ref":"01a2cfc0dfe7c50cec207e549d685592","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"8037ae2362314be74efcd1fe28dd42f9"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'talk', '\x7b226c6162656c223a22636c6f736564222c22706c616e223a22636c6f736520636c6f736520736c656570227d', '{"alkstore-ref":"01a2cfc0e00b8afb521118a6e83cb44b","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"c3eefb58d7c42440a9d4abec51d62954"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'talk', '\x7b226c6162656c223a22617420612072616365222c22706c616e223a22656974686572227d', '{"alkstore-ref":"01a2cfc0dff8574f6226f75c6b67b2f8","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"bb4edac4cdeebf6a8a06d542afb5484f"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (20, 'talk', '\x7b226c6162656c223a2272656d6f76656420636c65616e2d7570222c22706c616e223a22756e646f206669727374206b656570207369676e616c227d', '{"alkstore-ref":"01a2cfc0e0b1ffe54ab4a9f4c2336f63","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"c7b5bd0e54f4c849e86e2c3e4ffca8ad"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (18, 'talk', '\x7b226c6162656c223a22746f20636f6e74696e7565222c22706c616e223a227265636569766520736c65657020636f6e74696e7565207c2072656365697665207075626c697368227d', '{"alkstore-ref":"01a2cfc0e09ccde51dce53ef7e906935","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"ec4ab28828b3abfdfb2f2fb5ac912f22"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (19, 'talk', '\x7b226c6162656c223a22636c65616e2d7570222c22706c616e223a22756e646f20666972737420756e646f207365636f6e64207369676e616c227d', '{"alkstore-ref":"01a2cfc0e0b01248c54fdd45aecdd111","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"9b088b1e9f402fae237d03fea56aacb8"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'talk', '\x7b226c6162656c223a22646973636172646564222c22706c616e223a227265636569766520736c656570227d', '{"alkstore-ref":"01a2cfc0e038a4f8e093fd46a0a770c1","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"1fcc4b37141c12bdbd26dde9b38274d3"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, 'no longer held: receive ''ключ/1 #1'': the message has the wrong type: value is a dict, expected a str; correct the type, or discard the message on the status page or with `alkstore discard-message`', 4048, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (23, 'talk', '\x7b226c6162656c223a2263616e63656c6c656420696e20612073746570222c22706c616e223a22666972737420756e646f2068616e67227d', '{"alkstore-ref":"01a2cfc0e0b4aa82e3be8a573f30aaf3","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"903834ecf504af8f0550ae99ed0d7f5f"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:22454:452b1d02', 1700006400, 1700013600, NULL, 3974, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'talk', '\x7b226c6162656c223a226265666f7265206120646561646c696e65222c22706c616e223a22646561646c696e65227d', '{"alkstore-ref":"01a2cfc0e0220090472c0b907dce99d7","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"9e613e724d0a0098a285c69266966cec"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'talk', '\x7b226c6162656c223a2270617374206120646561646c696e65222c22706c616e223a22646561646c696e65227d', '{"alkstore-ref":"01a2cfc0e023dc2751d699b8fd7eea5d","trace":"größe","alkstore-keep":"1576800000","alkstore-key":"a3a27d6802bebd163d27ff26940c29f2"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3974, 'signal', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (24, 'talk', '\x7b226c6162656c223a22696e6865726974656420636c65616e2d7570222c22706c616e223a22207369676e616c222c22696e68657269746564223a2266697273743a6f6c64227d', '{"alkstore-ref":"01a2cfc0e1f1928802ed53e6092e9e92","trace":"größe","alkstore-keep":"1576800000","alkstore-inbox":"01a2cfc0e0b24f937a222d0b5b1e205f","alkstore-key":"81a5ebd6dca28bfed04a167bf71d799b"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4021, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (27, 'talk', '\x7b226c6162656c223a226e657720737563636573736f72222c22706c616e223a2220726563656976652072656365697665222c22696e68657269746564223a2261227d', '{"alkstore-ref":"01a2cfc0e3614f02b93cc273ffb44ca2","trace":"größe","alkstore-keep":"1576800000","alkstore-inbox":"01a2cfc0e088ace4a16fae99a5598733","alkstore-key":"eb174439743f597a8d9ac2ab64598f5c"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4026, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (26, 'talk', '\x7b226c6162656c223a2277616974696e6720737563636573736f72222c22706c616e223a222072656365697665207075626c697368222c22696e68657269746564223a2261227d', '{"alkstore-ref":"01a2cfc0e314e03a999552aa8b883016","trace":"größe","alkstore-keep":"1576800000","alkstore-inbox":"01a2cfc0e0700070c8348ce899341a85","alkstore-key":"07d874ea2c2fc9245ade51ea8047dcb0"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4026, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (28, 'talk', '\x7b226c6162656c223a22636f6e74696e756564222c22706c616e223a222072656365697665207075626c69736820736c65657020726563656976652072656365697665222c22696e68657269746564223a22612062227d', '{"alkstore-ref":"01a2cfc0e421446ffa7c18f4b8b5d391","trace":"größe","alkstore-keep":"1576800000","alkstore-inbox":"01a2cfc0e04d98073725770f495e1fe1","alkstore-key":"0dec6069d55174d6223c08b49a7cfc29"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4035, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (29, 'undo', '\x7b226c6162656c223a2263616e63656c6c6564222c2276616c756573223a2266697273743a6f6c64222c226f72646572223a7b22637573746f6d6572223a7b226e616d65223a22d0bad0bbd18ed1872f31222c2274616773223a5b2268222c2265222c2261222c2263222c2264222c2262222c2267222c2266225d2c2273697a65223a2273227d2c22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f756e7473223a7b2232223a302e352c2231223a31652b32307d7d7d', '{"alkstore-ref":"01a2cfc110bc201939669ada2da2f796","trace":"größe","alkstore-unset":"{\"order\":{\"customer\":{\"*\":[\"size\"]}}}"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4056, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/80cfa3e7f28dde4df64436b652230aff', 'null', '01a2cfc0dde0b15bc59f9e62bb1f6eab', 1700006460, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2cfc0ddd628bcdcd74c2fc51b8ef9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc0ddd61d08dee2c7ddc60efb8f', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2cfc0ddd7c073032e843b69a21240', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc0ddd7476829c7a2e58a669aa9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc0ddd734e69efd2062d856e1e8', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc0ddd70e5168075462453a5265', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc0ddd72105fa04ae02fd5e3143', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/talk', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["inherited", "label", "plan"], "var_keyword": null, "keep": 1576800000}', '01a2cfc0ddd7d9b9199da364dba03f59', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2cfc0ddd73ef2a2ecc60b07b95df3', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/undo', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "order", "values"], "var_keyword": null}', '01a2cfc0ddd7615f700014d8cf938939', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dde0b15bc59f9e62bb1f6eab/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2cfc0de735715ac417633f103a11a', 1700092800, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/381ac727a866d050a537d21ac479c214', 'null', '01a2cfc0de850da396434263d0e112cd', 1700006460, '01a2cfc0de850da396434263d0e112cd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0de850da396434263d0e112cd/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[3, 20]', '01a2cfc0decb6cf92d2a1b007125b371', 1700092800, '01a2cfc0de850da396434263d0e112cd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/94f106e0117354cedb9eae80c96cf31c.items', '{"v": 2, "name": "either", "kind": "race", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "version": "55297a73ed2c4d69", "count": 2, "types": ["list", null, null], "value": ["other","usual"]}', '01a2cfc0e124e2e7c628d64ab7bb09f2', 3276806400, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b4aa82e3be8a573f30aaf3/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "call": "76b589b9e8ec4fff", "value": "first:old"}', '01a2cfc0e16a0c66eb24e08c73e848ad', 3276806400, '01a2cfc0e0b4aa82e3be8a573f30aaf3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfe7c50cec207e549d685592/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e180f52a73876065b41b7b23', 3276806400, '01a2cfc0dfe7c50cec207e549d685592');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b4aa82e3be8a573f30aaf3/on-cancel', '{"count": 1, "ttl": 1576800000, "value": ["undo", "{\"label\":\"cancelled in a step\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"h\",\"e\",\"a\",\"c\",\"d\",\"b\",\"g\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2cfc0e1e5864162bfa55f5afb960b', 3276806400, '01a2cfc0e0b4aa82e3be8a573f30aaf3');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0e0b24f937a222d0b5b1e205f', 'null', '01a2cfc0e1f1928802ed53e6092e9e92', 1700006460, '01a2cfc0e1f1928802ed53e6092e9e92');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e0b24f937a222d0b5b1e205f/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22454:452b1d02"],"result":"first:old"}', '01a2cfc0e0b24f937a222d0b5b1e205f', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e0b24f937a222d0b5b1e205f/successor', '{"task": "talk", "ref": "01a2cfc0e1f1928802ed53e6092e9e92"}', '01a2cfc0e1f12f158445bd7dfe49352d', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b24f937a222d0b5b1e205f/on-cancel', '{"count": 1, "ttl": 1576800000, "value": ["undo", "{\"label\":\"inherited clean-up\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"h\",\"e\",\"a\",\"c\",\"d\",\"b\",\"g\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2cfc0e2cda7171b5959bbe2550207', 3276806400, '01a2cfc0e0b24f937a222d0b5b1e205f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e1f1928802ed53e6092e9e92/on-cancel', '{"count": 0, "value": ["undo", "{\"label\":\"inherited clean-up\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"h\",\"e\",\"a\",\"c\",\"d\",\"b\",\"g\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2cfc0e2cd16f58cfd8ccf1c7ceedc', 1700010000, '01a2cfc0e1f1928802ed53e6092e9e92');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/a032b07c278a993a7414959cd8fc672f.turn', '{"v": 2, "name": "either/usual/\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "branch": "either/usual"}', '01a2cfc0e3b7a99d537e4e1ceae9db20', 3276806400, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0dde0b15bc59f9e62bb1f6eab', 'null', '01a2cfc0e3b6d9420ce296082de3eb38', 1700006460, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2cfc0ddd333cf93b754dfd1df0fbc', '{"host": "host", "pid": 22454, "queues": [["alert", "host:22454:452b1d02", 50, 0, false], ["blocking flow", "host:22454:452b1d02", 50, 0, false], ["flow", "host:22454:452b1d02", 50, 0, false], ["fragile", "host:22454:452b1d02", 50, 0, false], ["letter@mail", "host:22454:452b1d02", 1, 0, false], ["parcel@mail", "host:22454:452b1d02", 1, 0, false], ["plain", "host:22454:452b1d02", 50, 0, false], ["talk", "host:22454:452b1d02", 50, 2, false], ["tick", "host:22454:452b1d02", 50, 0, false], ["undo", "host:22454:452b1d02", 50, 0, false]], "tasks": [], "loops": [{"id": "host:22454:452b1d02", "stopping": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "undo": null, "talk": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["438d8122ff68d818", "4db2c08c9c804175", "55297a73ed2c4d69", "67204c62518c698c", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95", "process-01a2cfc0ddd0fa8aa9b7886ac835f1fc"], "jobs": [["talk", 5, 1, 1700006400], ["talk", 23, 1, 1700006400]], "started_at": 1700006400, "seen_at": 1700006400}', '01a2cfc0e673d19963fecc2c90848193', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0de850da396434263d0e112cd/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.3634155, "dead": false, "value": {"not":"text"}}', '01a2cfc0deb38428c97da333315bb0ad', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0de850da396434263d0e112cd/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000002-17', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.4453878, "dead": false, "value": "b"}', '01a2cfc0df051c23092024adb87b5e15', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2cfc0debc4463b098bafe665a525f', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debeb18741926d579ebd5b0e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debe46f7978f3836395fc158', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debef348ba46df083116cf30', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debe671175f30414cdb579f7', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debe2480384391aade8b749a', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debef603c689e158ccd8d0c0', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debed36a0558bf47bbb7e823', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/talk', '{"task": "talk", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debede238d8efb7f4c4c48f7', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debe7a8a74fe4c7373a23074', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/undo', '{"task": "undo", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc0debf68670b26c18792992ba6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/ea0fb3bea7b296b65c37cef2122c2d20', 'null', '01a2cfc0df10441b0f2141ec0acbd9fe', 1700006460, '01a2cfc0df10441b0f2141ec0acbd9fe');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/12f77858efb8e298573c452a845535ea', '0', '01a2cfc0ded4b557a42ea6818970466e', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/12f77858efb8e298573c452a845535ea', '0', '01a2cfc0deca3e3c683a691294daf9a2', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0dde0b15bc59f9e62bb1f6eab/', '1700006400', '01a2cfc0e0f3442624b9f65107b3cb08', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0de850da396434263d0e112cd/', '1700006400', '01a2cfc0e0f37332b1e09cee9fa584d1', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2cfc0df3cc6a57bba54c29569f530', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2cfc0df3db483fab97c962d5a1d30', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2cfc0df3c16ca1c9f2b93da3acb64', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2cfc0df3ca935ea7e57663539daf0', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2cfc0df3c05f70beabde20d198657', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/ce7611e7481e75f085f6902050b40918', '1700002860', '01a2cfc0df3d4be9f1fafef53c1e0f91', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2cfc0df3cd239e01ce17d0209486d', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2cfc0df3ce82dca0ad03c6ab42439', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/f015346ae3563d83d3a9cad3223586a5', '1700002860', '01a2cfc0df3d3fae4cdc28c9d0b8c1e1', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0df10441b0f2141ec0acbd9fe/', '1700006400', '01a2cfc0e0f3d8ae436fcf8a065663ea', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2cfc0df3c458813acbf29a5ce1059', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dde0b15bc59f9e62bb1f6eab/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e17b07c021a6abe4aec20988', 3276806400, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b1ffe54ab4a9f4c2336f63/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "call": "054ed1a021d42c4c", "value": "first:old"}', '01a2cfc0e233a9ed9e7058bf66953e16', 3276806400, '01a2cfc0e0b1ffe54ab4a9f4c2336f63');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dde0b15bc59f9e62bb1f6eab/8f29b310124af46df894e7d401b36ca8.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "b"}', '01a2cfc0e315377f8630650b6d0dd6b0', 3276806400, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dde0b15bc59f9e62bb1f6eab/published-89445ea08b55421faa49919a5fd272e9', '{"count": 2, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a b"}', '01a2cfc0e3b6a529c6a5e1f492353a52', 3276806400, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dde0b15bc59f9e62bb1f6eab/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 2, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["h","e","a","c","d","b","g","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2cfc0e3b64b83f8e762bac7f9c3a1', 3276806400, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000002-8', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.5043385, "dead": false, "value": "m2"}', '01a2cfc0df40c3c391dff7517ebd78af', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000003-12', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.5275524, "dead": false, "value": "m3"}', '01a2cfc0df576b4cfcf88104553687b9', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000004-16', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.5335531, "dead": false, "value": "m4"}', '01a2cfc0df5daf06d255b2da377f2a6d', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000005-20', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.5423849, "dead": false, "value": "m5"}', '01a2cfc0df6642cc2dc652f582efc208', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000006-24', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.5450726, "dead": false, "value": "m6"}', '01a2cfc0df692d746bdc9a5b03ac0ebd', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000007-28', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.550905, "dead": false, "value": "m7"}', '01a2cfc0df6ec6057a39a6b399c16f57', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000008-32', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.55409, "dead": false, "value": "m8"}', '01a2cfc0df729c13b2c2b423de7b2512', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000009-36', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.568007, "dead": false, "value": "m9"}', '01a2cfc0df8000d3e9a98a86779b98be', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df10441b0f2141ec0acbd9fe/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[12, 50]', '01a2cfc0df8b113e4f5b25a43838254e', 1700092800, '01a2cfc0df10441b0f2141ec0acbd9fe');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000010-40', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.571461, "dead": false, "value": "m10"}', '01a2cfc0df837d7ccb38d4bd06edd3f1', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df10441b0f2141ec0acbd9fe/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000011-45', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.5801272, "dead": false, "value": "m11"}', '01a2cfc0df8c68f795fd26e4d7107c74', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/2259e961582c9ae17235db655c751ddb', 'null', '01a2cfc0df8d10e9afb4bcae00d7b9d8', 1700006460, '01a2cfc0df8d10e9afb4bcae00d7b9d8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df8d10e9afb4bcae00d7b9d8/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 434]', '01a2cfc0dfa9a0bee2867451c555d409', 1700092800, '01a2cfc0df8d10e9afb4bcae00d7b9d8');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0df8d10e9afb4bcae00d7b9d8/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-217', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.6098843, "dead": false, "value": {"customer":{"name":"ключ/1","tags":["h","e","a","c","d","b","g","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2cfc0dfa97ad599e0dc33364cfdaf', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/cfc750a3bb45c2c9d2adcf7b2486a303', 'null', '01a2cfc0dfafeae8c82d389c84813de1', 1700006460, '01a2cfc0dfafeae8c82d389c84813de1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfafeae8c82d389c84813de1/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2cfc0dfc72c14d1c4293cdeaa3e1c', 1700092800, '01a2cfc0dfafeae8c82d389c84813de1');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0dfafeae8c82d389c84813de1/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.6400075, "dead": false, "value": "b"}', '01a2cfc0dfc8f75e10de69e273031e0f', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/28a3a5e81d1e89f0efc70b63bf717b92', 'null', '01a2cfc0dfccfd6571e6010fee024de0', 1700006460, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfccfd6571e6010fee024de0/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2cfc0dfe48005e3eedadcfa2ec88f', 1700092800, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0dfccfd6571e6010fee024de0/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.669374, "dead": false, "value": "b"}', '01a2cfc0dfe55644de5dd5322714e38c', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/8037ae2362314be74efcd1fe28dd42f9', 'null', '01a2cfc0dfe7c50cec207e549d685592', 1700006460, '01a2cfc0dfe7c50cec207e549d685592');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/bb4edac4cdeebf6a8a06d542afb5484f', 'null', '01a2cfc0dff8574f6226f75c6b67b2f8', 1700006460, '01a2cfc0dff8574f6226f75c6b67b2f8');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/6ce75b44bb5bca35298f1ad9ae7bc8d8', 'null', '01a2cfc0dff98c7dce9f638cc753ea1e', 1700006460, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e00b8afb521118a6e83cb44b/topic-fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2cfc0e39a3e6ee121a6e49377461f', 1700092800, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2cfc0e0072650cb36a971610243e0', 1700092800, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0dff98c7dce9f638cc753ea1e/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.7046638, "dead": false, "value": "b"}', '01a2cfc0e0089458db58724eb6e3ddaf', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/c3eefb58d7c42440a9d4abec51d62954', 'null', '01a2cfc0e00b8afb521118a6e83cb44b', 1700006460, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/9e613e724d0a0098a285c69266966cec', 'null', '01a2cfc0e0220090472c0b907dce99d7', 1700006460, '01a2cfc0e0220090472c0b907dce99d7');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/a3a27d6802bebd163d27ff26940c29f2', 'null', '01a2cfc0e023dc2751d699b8fd7eea5d', 1700006460, '01a2cfc0e023dc2751d699b8fd7eea5d');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/9a5a97cc1e1e3d4b85924a40b7f0e256', 'null', '01a2cfc0e026c7ac074445fb87058f9a', 1700006460, '01a2cfc0e026c7ac074445fb87058f9a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfe7c50cec207e549d685592/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2cfc11071c0c4aa2cd673327128b2', 1700092800, '01a2cfc0dfe7c50cec207e549d685592');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e026c7ac074445fb87058f9a/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2cfc0e035f3ea6017a172a4e922c6', 1700092800, '01a2cfc0e026c7ac074445fb87058f9a');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/1fcc4b37141c12bdbd26dde9b38274d3', 'null', '01a2cfc0e038a4f8e093fd46a0a770c1', 1700006460, '01a2cfc0e038a4f8e093fd46a0a770c1');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/07d874ea2c2fc9245ade51ea8047dcb0', 'null', '01a2cfc0e314e03a999552aa8b883016', 1700006460, '01a2cfc0e314e03a999552aa8b883016');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e038a4f8e093fd46a0a770c1/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 17]', '01a2cfc0e04bd3e322d176500e7306a2', 1700092800, '01a2cfc0e038a4f8e093fd46a0a770c1');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/0dec6069d55174d6223c08b49a7cfc29', 'null', '01a2cfc0e421446ffa7c18f4b8b5d391', 1700006460, '01a2cfc0e421446ffa7c18f4b8b5d391');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e04d98073725770f495e1fe1/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[4, 12]', '01a2cfc0e06d3aec7761273ef1497868', 1700092800, '01a2cfc0e04d98073725770f495e1fe1');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0e04d98073725770f495e1fe1/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000003-9', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.8063827, "dead": false, "value": "d"}', '01a2cfc0e06e99ff1b1d94f9f3e62a92', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0700070c8348ce899341a85/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[1, 3]', '01a2cfc0e07c59d8e187cbf7a537ad62', 1700092800, '01a2cfc0e0700070c8348ce899341a85');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e088ace4a16fae99a5598733/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2cfc0e099c5d77e601f2ae6862ef3', 1700092800, '01a2cfc0e088ace4a16fae99a5598733');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0e088ace4a16fae99a5598733/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.8503013, "dead": false, "value": "b"}', '01a2cfc0e09a06e7abaa753c7a234915', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/ec4ab28828b3abfdfb2f2fb5ac912f22', 'null', '01a2cfc0e09ccde51dce53ef7e906935', 1700006460, '01a2cfc0e09ccde51dce53ef7e906935');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e09ccde51dce53ef7e906935/topic-fb953e5a3df9c54d7930b2ccd59fabbe', '[2, 6]', '01a2cfc0e0a9501ee3a4df33f83402c2', 1700092800, '01a2cfc0e09ccde51dce53ef7e906935');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0e09ccde51dce53ef7e906935/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.8677683, "dead": false, "value": "b"}', '01a2cfc0e0abde3621fc24de232eca78', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/9b088b1e9f402fae237d03fea56aacb8', 'null', '01a2cfc0e0b01248c54fdd45aecdd111', 1700006460, '01a2cfc0e0b01248c54fdd45aecdd111');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/c7b5bd0e54f4c849e86e2c3e4ffca8ad', 'null', '01a2cfc0e0b1ffe54ab4a9f4c2336f63', 1700006460, '01a2cfc0e0b1ffe54ab4a9f4c2336f63');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/8b47045eb7b8ca42aa967f33ee1d014b', 'null', '01a2cfc0e0b3b7cf93cf5f9e16be80c6', 1700006460, '01a2cfc0e0b3b7cf93cf5f9e16be80c6');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/903834ecf504af8f0550ae99ed0d7f5f', 'null', '01a2cfc0e0b4aa82e3be8a573f30aaf3', 1700006460, '01a2cfc0e0b4aa82e3be8a573f30aaf3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b24f937a222d0b5b1e205f/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "call": "a5773a545bb28660", "value": "first:old"}', '01a2cfc0e153e2bdf3bacfaba46f11d5', 3276806400, '01a2cfc0e0b24f937a222d0b5b1e205f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df8d10e9afb4bcae00d7b9d8/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": {"customer":{"name":"ключ/1","tags":["e","h","a","c","d","b","g","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2cfc0e182b02c9aa2d2d2a3784f0d', 3276806400, '01a2cfc0df8d10e9afb4bcae00d7b9d8');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/81a5ebd6dca28bfed04a167bf71d799b', 'null', '01a2cfc0e1f1928802ed53e6092e9e92', 1700006460, '01a2cfc0e1f1928802ed53e6092e9e92');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/talk/eb174439743f597a8d9ac2ab64598f5c', 'null', '01a2cfc0e3614f02b93cc273ffb44ca2', 1700006460, '01a2cfc0e3614f02b93cc273ffb44ca2');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0df8d10e9afb4bcae00d7b9d8/', '1700006400', '01a2cfc0e0f330f3192dc54baf256e95', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0dfafeae8c82d389c84813de1/', '1700006400', '01a2cfc0e0f385a22bdffd15bb72c13a', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0dfccfd6571e6010fee024de0/', '1700006400', '01a2cfc0e0f374804473902a8d7441f7', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0dfe7c50cec207e549d685592/', '1700006400', '01a2cfc0e0f3ba9627316f6070be6c22', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0dff98c7dce9f638cc753ea1e/', '1700006400', '01a2cfc0e0f371cad96f6df3ddb8898b', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0e00b8afb521118a6e83cb44b/', '1700006400', '01a2cfc0e0f32e0621adcd57dd79eaba', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0e026c7ac074445fb87058f9a/', '1700006400', '01a2cfc0e0f38abe1cd897cf5945171f', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0e038a4f8e093fd46a0a770c1/', '1700006400', '01a2cfc0e0f3a1a5a1d8e92b87948ef0', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0e04d98073725770f495e1fe1/', '1700006400', '01a2cfc0e0f3d309455c72aeab06a359', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0e0700070c8348ce899341a85/', '1700006400', '01a2cfc0e0f3cc015a2ddc7208717efe', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0e088ace4a16fae99a5598733/', '1700006400', '01a2cfc0e0f3bde7085b95c5e012eb1a', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2cfc0e09ccde51dce53ef7e906935/', '1700006400', '01a2cfc0e0f387caad45af5ea7fb4832', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff8574f6226f75c6b67b2f8/94f106e0117354cedb9eae80c96cf31c.items', '{"v": 2, "name": "either", "kind": "race", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "version": "55297a73ed2c4d69", "count": 2, "types": ["list", null, null], "value": ["other","usual"]}', '01a2cfc0e11cb8b269b1ab36f0f804cb', 3276806400, '01a2cfc0dff8574f6226f75c6b67b2f8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b3b7cf93cf5f9e16be80c6/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "call": "924b06e95eea2a78", "value": "first:old"}', '01a2cfc0e1540c3556ec0ee97310a6f8', 3276806400, '01a2cfc0e0b3b7cf93cf5f9e16be80c6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfafeae8c82d389c84813de1/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e15b760e47463eb145548ab3', 3276806400, '01a2cfc0dfafeae8c82d389c84813de1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0de850da396434263d0e112cd/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e17a25ee294830baa3ebe9e1', 3276806400, '01a2cfc0de850da396434263d0e112cd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df10441b0f2141ec0acbd9fe/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "m0"}', '01a2cfc0e189f0968ce26805e0bc20ca', 3276806400, '01a2cfc0df10441b0f2141ec0acbd9fe');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfccfd6571e6010fee024de0/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e18a2512643d3ef35662b571', 3276806400, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e00b8afb521118a6e83cb44b/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e18b90afe1ed38c833d1c4f9', 3276806400, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e04d98073725770f495e1fe1/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e1a60053a1154c46fed8582f', 3276806400, '01a2cfc0e04d98073725770f495e1fe1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b01248c54fdd45aecdd111/on-cancel', '{"count": 2, "ttl": 1576800000, "value": ["undo", "{\"label\":\"clean-up\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"h\",\"e\",\"a\",\"c\",\"d\",\"b\",\"g\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2cfc0e2ea13c946ce2a9c6bd73221', 3276806400, '01a2cfc0e0b01248c54fdd45aecdd111');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b1ffe54ab4a9f4c2336f63/on-cancel', '{"count": 2, "ttl": 1576800000, "value": null}', '01a2cfc0e2f3bf65ade8bf3e726ca036', 3276806400, '01a2cfc0e0b1ffe54ab4a9f4c2336f63');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e026c7ac074445fb87058f9a/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e18d3d6c7bcb8950c57da61a', 3276806400, '01a2cfc0e026c7ac074445fb87058f9a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0700070c8348ce899341a85/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e1b78bd77bb70eb57d0f15b6', 3276806400, '01a2cfc0e0700070c8348ce899341a85');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/a032b07c278a993a7414959cd8fc672f.value', '{"v": 2, "name": "either/usual/\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "branch": "either/usual", "value": "a"}', '01a2cfc0e31849a8a49a2856827b9df5', 3276806400, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b01248c54fdd45aecdd111/a7937b64b8caa58f03721bb6bacf5c78.value', '{"v": 2, "name": "first", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "call": "dffd589ce1f28d6c", "value": "first:old"}', '01a2cfc0e2296937252794c32ddf03ad', 3276806400, '01a2cfc0e0b01248c54fdd45aecdd111');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e0220090472c0b907dce99d7', 'null', '01a2cfc0e1ac8b236c154a90b5163108', 1700006460, '01a2cfc0e0220090472c0b907dce99d7');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e023dc2751d699b8fd7eea5d', 'null', '01a2cfc0e1a35e0b0a8d310e7cc1168d', 1700006460, '01a2cfc0e023dc2751d699b8fd7eea5d');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-ce7611e7481e75f085f6902050b40918/process-01a2cfc0ddd0fa8aa9b7886ac835f1fc@0/01a2cfc0e038a4f8e093fd46a0a770c1', 'null', '01a2cfc0e1971828323cd8f66ab76a2a', 1700006460, '01a2cfc0e038a4f8e093fd46a0a770c1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0220090472c0b907dce99d7/attempt-11-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e1aff226373aaaff9bec3d0d', 3276806400, '01a2cfc0e0220090472c0b907dce99d7');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0220090472c0b907dce99d7/f700073cb7128ddff7eede14230f77f6.until', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700013600, "since": 1700006400}', '01a2cfc0e1261a7246f33fef624e5a01', 3276806400, '01a2cfc0e0220090472c0b907dce99d7');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0220090472c0b907dce99d7/f700073cb7128ddff7eede14230f77f6.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02"}', '01a2cfc0e1a70496fc2ded6a5deec6ed', 3276806400, '01a2cfc0e0220090472c0b907dce99d7');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0220090472c0b907dce99d7/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #1"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"], "closes": ["\u043a\u043b\u044e\u0447/1", "\u043a\u043b\u044e\u0447/1 #1", 1700013600]}', '01a2cfc0e1acdbfbd1e2eb8bb574027b', 3276806400, '01a2cfc0e0220090472c0b907dce99d7');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e023dc2751d699b8fd7eea5d/attempt-12-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e1a3e26c081e387636a7d55a', 3276806400, '01a2cfc0e023dc2751d699b8fd7eea5d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e023dc2751d699b8fd7eea5d/f700073cb7128ddff7eede14230f77f6.until', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700013600, "since": 1700006400}', '01a2cfc0e126a4cb9674af6d9a92d763', 3276806400, '01a2cfc0e023dc2751d699b8fd7eea5d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e023dc2751d699b8fd7eea5d/f700073cb7128ddff7eede14230f77f6.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02"}', '01a2cfc0e1a109c1a570f5205c5d1c20', 3276806400, '01a2cfc0e023dc2751d699b8fd7eea5d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e023dc2751d699b8fd7eea5d/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #1"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"], "closes": ["\u043a\u043b\u044e\u0447/1", "\u043a\u043b\u044e\u0447/1 #1", 1700013600]}', '01a2cfc0e1a37b94c98ac7341595f5a3', 3276806400, '01a2cfc0e023dc2751d699b8fd7eea5d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e038a4f8e093fd46a0a770c1/attempt-14-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e1982f277b2ffc9ec1631a1e', 3276806400, '01a2cfc0e038a4f8e093fd46a0a770c1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df10441b0f2141ec0acbd9fe/8f29b310124af46df894e7d401b36ca8.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "m1"}', '01a2cfc0e31a69e6e25744ac1f2b96e4', 3276806400, '01a2cfc0df10441b0f2141ec0acbd9fe');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0de850da396434263d0e112cd', 'null', '01a2cfc0e30295154e3f59ffe716b638', 1700006460, '01a2cfc0de850da396434263d0e112cd');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e038a4f8e093fd46a0a770c1', 'null', '01a2cfc10050bfe2fd37c286a2729b17', 1700006460, '01a2cfc0e038a4f8e093fd46a0a770c1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e038a4f8e093fd46a0a770c1/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc100507c23d58abeb039957c02', 3276806400, '01a2cfc0e038a4f8e093fd46a0a770c1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e088ace4a16fae99a5598733/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e1d73985b4f3121106d3f424', 3276806400, '01a2cfc0e088ace4a16fae99a5598733');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e00b8afb521118a6e83cb44b/8f29b310124af46df894e7d401b36ca8.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02"}', '01a2cfc0e3603137fd39228bb64e4892', 3276806400, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e00b8afb521118a6e83cb44b/closed-fb953e5a3df9c54d7930b2ccd59fabbe', '"step/01a2cfc0e00b8afb521118a6e83cb44b/8f29b310124af46df894e7d401b36ca8.value"', '01a2cfc0e3603137fd39228bb64e4892', 3276806400, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e09ccde51dce53ef7e906935/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc0e1c24ddca861aa6c83f03340', 3276806400, '01a2cfc0e09ccde51dce53ef7e906935');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfccfd6571e6010fee024de0/on-cancel', '{"count": 1, "ttl": 1576800000, "value": ["undo", "{\"label\":\"dead\",\"values\":\"a\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"h\",\"e\",\"a\",\"c\",\"d\",\"b\",\"g\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2cfc0e2d54155f5bbed17aa1c86d6', 3276806400, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfccfd6571e6010fee024de0/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a"}', '01a2cfc0e2d593aaa7acedb1eaa5f073', 3276806400, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfccfd6571e6010fee024de0/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["h","e","a","c","d","b","g","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2cfc0e2d51e7bb9f804b5ae864acb', 3276806400, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b01248c54fdd45aecdd111/16367aacb67a4a017c8da8ab95682ccb.value', '{"v": 2, "name": "second", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "call": "54dc3cff6c3902c7", "value": "second:old"}', '01a2cfc0e39f5f2cb596f9ff5a08fc08', 3276806400, '01a2cfc0e0b01248c54fdd45aecdd111');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/94f106e0117354cedb9eae80c96cf31c.value', '{"v": 2, "name": "either", "kind": "race", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "usual", "raised": [], "losers": ["either/other"]}', '01a2cfc0e3e0ae9f79b74b280d4c6779', 3276806400, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e2ff18c1532cf5dea6d09402/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "b"}', '01a2cfc0e40efb6d509eef5739a30fdf', 3276806400, '01a2cfc0e2ff18c1532cf5dea6d09402');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e421446ffa7c18f4b8b5d391/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "c"}', '01a2cfc0e443e89638580a192356a742', 3276806400, '01a2cfc0e421446ffa7c18f4b8b5d391');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e421446ffa7c18f4b8b5d391', 'null', '01a2cfc0e4530e404854e122d013a19d', 1700006460, '01a2cfc0e421446ffa7c18f4b8b5d391');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e421446ffa7c18f4b8b5d391/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700013600, "since": 1700006400}', '01a2cfc0e45265897040df158933aaf8', 3276806400, '01a2cfc0e421446ffa7c18f4b8b5d391');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e421446ffa7c18f4b8b5d391/attempt-28-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e453c195e27141baac823290', 3276806400, '01a2cfc0e421446ffa7c18f4b8b5d391');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e421446ffa7c18f4b8b5d391/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a b c"}', '01a2cfc0e4530f6c9372ce6631a30c48', 3276806400, '01a2cfc0e421446ffa7c18f4b8b5d391');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e421446ffa7c18f4b8b5d391/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["h","e","a","c","d","b","g","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2cfc0e45320aff086aa37d47f530c', 3276806400, '01a2cfc0e421446ffa7c18f4b8b5d391');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e421446ffa7c18f4b8b5d391/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc0e4536dcfe8aa4e6b0e071e3e', 3276806400, '01a2cfc0e421446ffa7c18f4b8b5d391');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2cfc0e640f681a4ba4aa5056333f6', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2cfc0e657867fb5ff0ba3379ae7bd', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006400/01a2cfc0ddd333cf93b754dfd1df0fbc', '{"talk": [0.0, 0.0, [[0, 7]]]}', '01a2cfc0e673505a56b424f444b47455', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2cfc0eed5f415e4b7a56795c74bc6', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2cfc0e038a4f8e093fd46a0a770c1/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000000-0-01a2cfc0e042519b8132e0f7729c41c7', '{"state": "discarded", "topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.762681, "dead": false, "value": {"not":"text"}}', '01a2cfc0e042519b8132e0f7729c41c7', 1702598400, '01a2cfc0e038a4f8e093fd46a0a770c1');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2cfc0ddd333cf93b754dfd1df0fbc', '{"talk": [6, 1, 1, 27, 0, 0, null]}', '01a2cfc105ba6aaa908be30568b7e1ed', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0df8d10e9afb4bcae00d7b9d8', 'null', '01a2cfc0e2b8798525a581f7af48e1de', 1700006460, '01a2cfc0df8d10e9afb4bcae00d7b9d8');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0dfe7c50cec207e549d685592', 'null', '01a2cfc0e300bf3ee4fb1116dc93ce89', 1700006460, '01a2cfc0dfe7c50cec207e549d685592');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0dff8574f6226f75c6b67b2f8', 'null', '01a2cfc0e2bd1dfe92185bbf749eeee8', 1700006460, '01a2cfc0dff8574f6226f75c6b67b2f8');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e0b1ffe54ab4a9f4c2336f63', 'null', '01a2cfc0e2f3e6ac28533d3d755ada39', 1700006460, '01a2cfc0e0b1ffe54ab4a9f4c2336f63');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e0b3b7cf93cf5f9e16be80c6', 'null', '01a2cfc0e200bc89813a9352296cb478', 1700006460, '01a2cfc0e0b3b7cf93cf5f9e16be80c6');
INSERT INTO alkstore.__alkstore_records VALUES ('code/held-ce7611e7481e75f085f6902050b40918/process-01a2cfc0ddd0fa8aa9b7886ac835f1fc@0/01a2cfc0de850da396434263d0e112cd', 'null', '01a2cfc0e30213a82dba20cbcf6c0472', 1700006460, '01a2cfc0de850da396434263d0e112cd');
INSERT INTO alkstore.__alkstore_records VALUES ('held/ce7611e7481e75f085f6902050b40918/01a2cfc0de850da396434263d0e112cd', 'null', '01a2cfc0de850da396434263d0e112cd', 1700006401, '01a2cfc0de850da396434263d0e112cd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0de850da396434263d0e112cd/attempt-2-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e3028bb7a62d7ce939c6ccdb', 3276806400, '01a2cfc0de850da396434263d0e112cd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0de850da396434263d0e112cd/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #2"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "message": ["inbox/01a2cfc0de850da396434263d0e112cd/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3", "01a2cfc0deb38428c97da333315bb0ad"], "retries": 0, "holder": "process-01a2cfc0ddd0fa8aa9b7886ac835f1fc@0", "held": {"reason": "receive ''\u043a\u043b\u044e\u0447/1 #2'': the message has the wrong type: value is a dict, expected a str; correct the type, or discard the message on the status page or with `alkstore discard-message`", "ends_with_deploy": true}}', '01a2cfc0e302bdc24c46d18b72d06829', 3276806400, '01a2cfc0de850da396434263d0e112cd');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df8d10e9afb4bcae00d7b9d8/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700013600, "since": 1700006400}', '01a2cfc0e2b7102cd5e6ba6373046e47', 3276806400, '01a2cfc0df8d10e9afb4bcae00d7b9d8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df8d10e9afb4bcae00d7b9d8/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e2b8bb679faba1badf18ad21', 3276806400, '01a2cfc0df8d10e9afb4bcae00d7b9d8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df8d10e9afb4bcae00d7b9d8/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc0e2b80b76772b8c59af96586a', 3276806400, '01a2cfc0df8d10e9afb4bcae00d7b9d8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfe7c50cec207e549d685592/8f29b310124af46df894e7d401b36ca8.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02"}', '01a2cfc0e2ff8acc1da77e13499171c0', 3276806400, '01a2cfc0dfe7c50cec207e549d685592');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfe7c50cec207e549d685592/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e300bbdb0711879547d9e3b0', 3276806400, '01a2cfc0dfe7c50cec207e549d685592');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfe7c50cec207e549d685592/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #2"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"]}', '01a2cfc0e3001a1cdb7e9f0d34ab28c4', 3276806400, '01a2cfc0dfe7c50cec207e549d685592');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff8574f6226f75c6b67b2f8/363e07baec960428252acc8372de644b.waited', '{"v": 2, "name": "either/other/other #1", "kind": "receive", "n": 2, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "branch": "either/other"}', '01a2cfc0e2ac909904559c6cec61797f', 3276806400, '01a2cfc0dff8574f6226f75c6b67b2f8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff8574f6226f75c6b67b2f8/a032b07c278a993a7414959cd8fc672f.waited', '{"v": 2, "name": "either/usual/\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 3, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "branch": "either/usual"}', '01a2cfc0e2ac53dd8f1412c5494b500f', 3276806400, '01a2cfc0dff8574f6226f75c6b67b2f8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff8574f6226f75c6b67b2f8/attempt-8-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e2bdda2835dc888d5be4c84e', 3276806400, '01a2cfc0dff8574f6226f75c6b67b2f8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff8574f6226f75c6b67b2f8/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "either/other/other #1"], ["receive", "either/usual/\u043a\u043b\u044e\u0447/1 #1"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["other", "\u043a\u043b\u044e\u0447/1"]}', '01a2cfc0e2bd28731de87034f7b72a64', 3276806400, '01a2cfc0dff8574f6226f75c6b67b2f8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b1ffe54ab4a9f4c2336f63/attempt-20-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e2f3af0e8625da2e7f90a6f4', 3276806400, '01a2cfc0e0b1ffe54ab4a9f4c2336f63');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b1ffe54ab4a9f4c2336f63/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02"}', '01a2cfc0e2eeb1de772cf65a73ca3a0d', 3276806400, '01a2cfc0e0b1ffe54ab4a9f4c2336f63');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b1ffe54ab4a9f4c2336f63/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc0e2f34665764facb6145ae6c0', 3276806400, '01a2cfc0e0b1ffe54ab4a9f4c2336f63');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b3b7cf93cf5f9e16be80c6/attempt-22-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e20087be15ecb17d6f04d630', 3276806400, '01a2cfc0e0b3b7cf93cf5f9e16be80c6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b3b7cf93cf5f9e16be80c6/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02"}', '01a2cfc0e1f9b7f78f3623543c93d385', 3276806400, '01a2cfc0e0b3b7cf93cf5f9e16be80c6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b3b7cf93cf5f9e16be80c6/on-cancel', '{"count": 1, "ttl": 1576800000, "value": ["undo", "{\"label\":\"cancelled\",\"values\":\"first:old\",\"order\":{\"customer\":{\"name\":\"\u043a\u043b\u044e\u0447/1\",\"tags\":[\"h\",\"e\",\"a\",\"c\",\"d\",\"b\",\"g\",\"f\"],\"size\":\"s\"},\"invoice\":{\"total\":\"10.50\",\"due\":\"2024-01-02T03:04:00+00:00\"},\"counts\":{\"2\":0.5,\"1\":1e+20}}}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\",\"trace\":\"gr\u00f6\u00dfe\",\"alkstore-unset\":\"{\\\"order\\\":{\\\"customer\\\":{\\\"*\\\":[\\\"size\\\"]}}}\"}"}]}', '01a2cfc0e20030ba6fa37bf8058d8d59', 3276806400, '01a2cfc0e0b3b7cf93cf5f9e16be80c6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b3b7cf93cf5f9e16be80c6/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc0e200f885b7462fcc99963223', 3276806400, '01a2cfc0e0b3b7cf93cf5f9e16be80c6');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2cfc0dfccfd6571e6010fee024de0/6', 'null', '01a2cfc0e3b5fe407797c35298e32ec4', 1700010000, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0e0700070c8348ce899341a85', 'null', '01a2cfc0e314e03a999552aa8b883016', 1700006460, '01a2cfc0e314e03a999552aa8b883016');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0e088ace4a16fae99a5598733', 'null', '01a2cfc0e3614f02b93cc273ffb44ca2', 1700006460, '01a2cfc0e3614f02b93cc273ffb44ca2');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0dfccfd6571e6010fee024de0/error/1', '{"attempt": 1, "at": 1798781854.645474, "error": "Unhandled: step ''fail'' failed: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 71, in _act\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_conversations.py\", line 55, in _talk\n    values.append(await self._checkpoint(label, word))\n                  ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"sample_conversations.py\", line 74, in _checkpoint\n    return await self._flow(label, word)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"sample_flows.py\", line 95, in _flow\n    values.append(await self._step(label, word))\n                  ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"sample_flows.py\", line 105, in _step\n    return await job.step(word, self._act, label, word)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"dropping.py\", line 32, in run\n    return await method(instance, *args, **kwargs)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"checkpoints.py\", line 112, in step\n    return await self._context.step(name, call, self._options, blocks=False)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"workflow.py\", line 70, in checkpoint\n    return await self.run_checkpoint(point, lambda: self._work(point, work, args))\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"workflow.py\", line 118, in run_checkpoint\n    return await self.run_checked(point, work)\n           ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"replays.py\", line 74, in run_checked\n    value = await work()\n            ^^^^^^^^^^^^\n  File \"steps.py\", line 91, in step\n    return _result(point, call)\n           ^^^^^^^^^^^^^^^^^^^^\n  File \"steps.py\", line 279, in _result\n    point.raise_failure(failure, \"value\", \"tries\")\n  File \"checkpoint.py\", line 207, in raise_failure\n    raise error\nalkstore_core.worker._tasks.refs.TaskFailed: step ''fail'' failed: d\u00e9clined\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"attempts.py\", line 81, in execute\n    await executor.call(run)\n  File \"executor.py\", line 392, in _invoke\n    context.workflow.finish(error)\n  File \"workflow.py\", line 148, in finish\n    raise ending from ending.__cause__\nalkstore_core.worker._flows.workflow.Unhandled: step ''fail'' failed: d\u00e9clined\n"}', '01a2cfc0e3b5535d81861e2e53e13632', 3276806400, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0e04d98073725770f495e1fe1', 'null', '01a2cfc0e421446ffa7c18f4b8b5d391', 1700006460, '01a2cfc0e421446ffa7c18f4b8b5d391');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b3b7cf93cf5f9e16be80c6/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "first:old"}', '01a2cfc110bc12f01f061d9ffe1f2c2b', 3276806400, '01a2cfc0e0b3b7cf93cf5f9e16be80c6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b3b7cf93cf5f9e16be80c6/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["h","e","a","c","d","b","g","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2cfc110c2678095effcee328244d1', 3276806400, '01a2cfc0e0b3b7cf93cf5f9e16be80c6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/turn-1', '["01a2cfc0e3b7a99d537e4e1ceae9db20", "step/01a2cfc0dff98c7dce9f638cc753ea1e/a032b07c278a993a7414959cd8fc672f.", "either/usual", "either/usual/\u043a\u043b\u044e\u0447/1 #1", [1700006400, 1700006400, 1798781853.6947138]]', '01a2cfc0e3b7299c2979825920960f7f', 3276806400, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2cfc0e026c7ac074445fb87058f9a/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3-01a2cfc0e0378d219420c63fca7f830c', '{"state": "unread", "topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781853.751749, "dead": false, "value": "b"}', '01a2cfc0e0378d219420c63fca7f830c', 1702598400, '01a2cfc0e026c7ac074445fb87058f9a');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0dfccfd6571e6010fee024de0/error/24', '{"attempt": 1, "at": 1798781854.6298711, "error": "step ''fail'': Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 71, in _act\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2cfc0e3a5339776dcacd83498f109', 3276806400, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e026c7ac074445fb87058f9a/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22454:452b1d02"],"result":"a"}', '01a2cfc0e026c7ac074445fb87058f9a', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e04d98073725770f495e1fe1/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22454:452b1d02"],"result":"a"}', '01a2cfc0e04d98073725770f495e1fe1', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e04d98073725770f495e1fe1/successor', '{"task": "talk", "ref": "01a2cfc0e2ff18c1532cf5dea6d09402"}', '01a2cfc0e2ff4f92bef9ae2d35341157', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e0700070c8348ce899341a85/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22454:452b1d02"],"result":"a"}', '01a2cfc0e0700070c8348ce899341a85', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e0700070c8348ce899341a85/successor', '{"task": "talk", "ref": "01a2cfc0e314e03a999552aa8b883016"}', '01a2cfc0e31400e4cd54510358bd39c3', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e088ace4a16fae99a5598733/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22454:452b1d02"],"result":"a"}', '01a2cfc0e088ace4a16fae99a5598733', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e088ace4a16fae99a5598733/successor', '{"task": "talk", "ref": "01a2cfc0e3614f02b93cc273ffb44ca2"}', '01a2cfc0e361b5c5e64710ae6733a007', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfccfd6571e6010fee024de0/51280dabfbc880cdc5f92cc2f4f22c80.failure', '{"v": 2, "name": "fail", "kind": "step", "n": 2, "from": null, "to": null, "worker": "host:22454:452b1d02", "call": "fb0c998070846259", "retries": 0, "error": "d\u00e9clined"}', '01a2cfc0e3b5dc1961e2c7a77f8fca19', 3276806400, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfccfd6571e6010fee024de0/attempt-6-1', '{"attempt": 1, "state": "dead", "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "error": "Unhandled: step ''fail'' failed: d\u00e9clined"}', '01a2cfc0e3b50fa0925143d884d65db7', 3276806400, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dfccfd6571e6010fee024de0/attempt-step-24', '{"v": 2, "name": "fail", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "call": "fb0c998070846259", "error": "d\u00e9clined"}', '01a2cfc0e3a5e0a7e81b9b2f2b0167eb', 3276806400, '01a2cfc0dfccfd6571e6010fee024de0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e026c7ac074445fb87058f9a/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a"}', '01a2cfc0e30fee8bd2d157c92a9cba51', 3276806400, '01a2cfc0e026c7ac074445fb87058f9a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e026c7ac074445fb87058f9a/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["h","e","a","c","d","b","g","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2cfc0e30fddc7eff2bc2171eb727d', 3276806400, '01a2cfc0e026c7ac074445fb87058f9a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0700070c8348ce899341a85/published-89445ea08b55421faa49919a5fd272e9', '{"count": 1, "ttl": 1576800000, "name": "values", "task": "talk", "value": "a"}', '01a2cfc0e3855b71da09c81a200b06c1', 3276806400, '01a2cfc0e0700070c8348ce899341a85');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0700070c8348ce899341a85/published-8b631e2a1ee3c215dc4e5c9c07ed8f0b', '{"count": 1, "ttl": 1576800000, "name": "\u00f6rder", "task": "talk", "value": {"customer":{"name":"ключ/1","tags":["h","e","a","c","d","b","g","f"],"size":"s"},"invoice":{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},"counts":{"2":0.5,"1":1e+20}}, "unset": {"customer": {"*": ["size"]}}}', '01a2cfc0e38552cb7a15d5b3b72d8293', 3276806400, '01a2cfc0e0700070c8348ce899341a85');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e314e03a999552aa8b883016', 'null', '01a2cfc0e40a10ec720575a7b047d3fb', 1700006460, '01a2cfc0e314e03a999552aa8b883016');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e314e03a999552aa8b883016/attempt-26-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e40ac8d02efda65cdc8257f8', 3276806400, '01a2cfc0e314e03a999552aa8b883016');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e314e03a999552aa8b883016/f700073cb7128ddff7eede14230f77f6.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02"}', '01a2cfc0e40ab11981a4778f23b379cb', 3276806400, '01a2cfc0e314e03a999552aa8b883016');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e314e03a999552aa8b883016/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #1"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"]}', '01a2cfc0e40a0a9440cc94c5837de367', 3276806400, '01a2cfc0e314e03a999552aa8b883016');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0df10441b0f2141ec0acbd9fe', 'null', '01a2cfc0e3ae7d0b815941d31ff545a0', 1700006460, '01a2cfc0df10441b0f2141ec0acbd9fe');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e09ccde51dce53ef7e906935', 'null', '01a2cfc0e378d1c8bd7d24387ea793aa', 1700006460, '01a2cfc0e09ccde51dce53ef7e906935');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e0b01248c54fdd45aecdd111', 'null', '01a2cfc0e3acfc304537c55fc98de70e', 1700006460, '01a2cfc0e0b01248c54fdd45aecdd111');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dde0b15bc59f9e62bb1f6eab/attempt-1-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e3b64fc8f5823623dcf2cfa3', 3276806400, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dde0b15bc59f9e62bb1f6eab/e358cb5211fbede1d38f741a138b7bc2.waited', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #3", "kind": "receive", "n": 3, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02"}', '01a2cfc0e3b6e2dcb8c257b4ee369b51', 3276806400, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dde0b15bc59f9e62bb1f6eab/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["receive", "\u043a\u043b\u044e\u0447/1 #3"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69", "topics": ["\u043a\u043b\u044e\u0447/1"]}', '01a2cfc0e3b65384a509ebcb807f75f5', 3276806400, '01a2cfc0dde0b15bc59f9e62bb1f6eab');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df10441b0f2141ec0acbd9fe/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700013600, "since": 1700006400}', '01a2cfc0e3ae8a0426ab7454fc134e4b', 3276806400, '01a2cfc0df10441b0f2141ec0acbd9fe');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df10441b0f2141ec0acbd9fe/attempt-3-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e3aea62e0e854a6f4edf432d', 3276806400, '01a2cfc0df10441b0f2141ec0acbd9fe');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0df10441b0f2141ec0acbd9fe/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc0e3ae3ce33b9f451bd75c9415', 3276806400, '01a2cfc0df10441b0f2141ec0acbd9fe');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e09ccde51dce53ef7e906935/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700013600, "since": 1700006400}', '01a2cfc0e377165e3fa1f762335805b0', 3276806400, '01a2cfc0e09ccde51dce53ef7e906935');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e09ccde51dce53ef7e906935/attempt-18-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e378aa2499c74441afb16b41', 3276806400, '01a2cfc0e09ccde51dce53ef7e906935');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e09ccde51dce53ef7e906935/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc0e378b579dd589decf6c605c3', 3276806400, '01a2cfc0e09ccde51dce53ef7e906935');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b01248c54fdd45aecdd111/attempt-19-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e3acb395882150a494fed768', 3276806400, '01a2cfc0e0b01248c54fdd45aecdd111');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b01248c54fdd45aecdd111/d041924c15885af6d06530a425c6dbff.waited', '{"v": 2, "name": "signal", "kind": "wait_for", "n": 3, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02"}', '01a2cfc0e3ac512d6c5c982f48ea0e62', 3276806400, '01a2cfc0e0b01248c54fdd45aecdd111');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e0b01248c54fdd45aecdd111/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "signal"]], "signals": ["signal"], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc0e3ac8ab85ca07cfb322d9bf2', 3276806400, '01a2cfc0e0b01248c54fdd45aecdd111');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0dff98c7dce9f638cc753ea1e', 'null', '01a2cfc0e3f7c43b4f3c65685afecd7b', 1700006460, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('code/ce7611e7481e75f085f6902050b40918/55297a73ed2c4d69/01a2cfc0e00b8afb521118a6e83cb44b', 'null', '01a2cfc0e3e93da1d13616bf9898eb5d', 1700006460, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700013600, "since": 1700006400}', '01a2cfc0e3f72440802bf85fb930cfbe', 3276806400, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/363e07baec960428252acc8372de644b.waited', '{"v": 2, "name": "either/other/other #1", "kind": "receive", "n": 2, "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "branch": "either/other"}', '01a2cfc0e2c0a9a5b10f73f979c8d133', 3276806400, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/attempt-9-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e3f7ca5a7cb75de5cf8c79d5', 3276806400, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0dff98c7dce9f638cc753ea1e/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc0e3f76d12251a22f7c0ec4b8f', 3276806400, '01a2cfc0dff98c7dce9f638cc753ea1e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e00b8afb521118a6e83cb44b/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700013600, "since": 1700006400}', '01a2cfc0e3e94f21e57f4d4a027093fd', 3276806400, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e00b8afb521118a6e83cb44b/8f29b310124af46df894e7d401b36ca8.until', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700006400, "since": 1700006400}', '01a2cfc0e2ffb3a92eb1f32bdcf5f18b', 3276806400, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e00b8afb521118a6e83cb44b/attempt-10-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22454:452b1d02", "error": null}', '01a2cfc0e3e9f806b1c746b978f1b27f', 3276806400, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e00b8afb521118a6e83cb44b/f700073cb7128ddff7eede14230f77f6.until', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700006400, "since": 1700006400}', '01a2cfc0e11fb06ed7baba25fd6233da', 3276806400, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e00b8afb521118a6e83cb44b/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "55297a73ed2c4d69"}', '01a2cfc0e3e9c6b2826d1010276a2e63', 3276806400, '01a2cfc0e00b8afb521118a6e83cb44b');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e2ff18c1532cf5dea6d09402/outcome', '{"task":"talk","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22454:452b1d02"],"result":"a b"}', '01a2cfc0e2ff18c1532cf5dea6d09402', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e2ff18c1532cf5dea6d09402/successor', '{"task": "talk", "ref": "01a2cfc0e421446ffa7c18f4b8b5d391"}', '01a2cfc0e421837f7849b8b22dfe47d6', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e038a4f8e093fd46a0a770c1/f700073cb7128ddff7eede14230f77f6.value', '{"v": 2, "name": "\u043a\u043b\u044e\u0447/1 #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "value": "a"}', '01a2cfc1004335bddd046c1db74f26dd', 3276806400, '01a2cfc0e038a4f8e093fd46a0a770c1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc0e038a4f8e093fd46a0a770c1/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22454:452b1d02", "until": 1700013600, "since": 1700006400}', '01a2cfc10050b7cf864216183487a3eb', 3276806400, '01a2cfc0e038a4f8e093fd46a0a770c1');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/inbox/01a2cfc0dfe7c50cec207e549d685592/01a2cfc110749caa85420a7eed6f7602', 'null', '01a2cfc110749caa85420a7eed6f7602', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/job/01a2cfc0dfe7c50cec207e549d685592/01a2cfc11074568aaea9b4167329075e@4853606400', 'null', '01a2cfc11074568aaea9b4167329075e', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('inbox/01a2cfc0dfe7c50cec207e549d685592/fb953e5a3df9c54d7930b2ccd59fabbe/0000000000000000001-3', '{"topic": "\u043a\u043b\u044e\u0447/1", "at": 1700006400, "wall": 1798781866.100113, "dead": false, "value": "b"}', '01a2cfc1107442308701285da960a11e', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc0e0b3b7cf93cf5f9e16be80c6/outcome', '{"task": "talk", "state": "cancelled", "attempts": 0}', '01a2cfc110efa53daa461d3aaa385c86', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('cancel/01a2cfc0e0b4aa82e3be8a573f30aaf3', 'null', '01a2cfc11109160e10cb1808b58e3f68', 1700006460, '01a2cfc0e0b4aa82e3be8a573f30aaf3');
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
